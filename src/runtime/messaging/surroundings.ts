/** What nearly every part of a process needs in order to speak with its fleet. A part's options add what is its own. */
import type { AgentId, Incarnation } from '../../domain/model/ids.ts';
import type { Bus, Clock } from '../../ports.ts';
import type { Subjects } from '../../wire/subjects.ts';
import type { Log } from './log.ts';
import type { Rejections } from './rejections.ts';

export interface Surroundings {
  readonly clock: Clock;
  readonly bus: Bus;
  readonly subjects: Subjects;
  readonly rejections: Rejections;
}

/** For a part that speaks in an agent's name. */
export interface AgentSurroundings extends Surroundings {
  readonly id: AgentId;
  readonly incarnation: Incarnation;
  readonly log: Log;
}
