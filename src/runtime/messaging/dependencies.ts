/** The dependencies that nearly every part of a process needs to communicate with its fleet. Each part's options extend them. */
import type { AgentId, Incarnation } from '../../domain/base/ids.ts';
import type { Bus, Clock } from '../../ports.ts';
import type { Subjects } from '../../wire/subjects.ts';
import type { Log } from './log.ts';
import type { Rejections } from './rejections.ts';

export interface Dependencies {
  readonly clock: Clock;
  readonly bus: Bus;
  readonly subjects: Subjects;
  readonly rejections: Rejections;
}

/** Dependencies of a part that sends as an agent. */
export interface AgentDependencies extends Dependencies {
  readonly id: AgentId;
  readonly incarnation: Incarnation;
  readonly log: Log;
}
