/** An agent that sends hand-written wire messages. It accepts tasks of the type `work`, and never ends one by itself. */
import type { Profile } from '../../../src/domain/base/events.ts';
import type { AgentId } from '../../../src/domain/base/ids.ts';
import type { SimulatedWorld } from '../../../src/simulation/index.ts';
import { contentTypes, decode, encode } from '../../../src/wire/encoding/codec.ts';
import type { InboxMessage } from '../../../src/wire/messages/work.ts';
import { subjectsOf } from '../../../src/wire/subjects.ts';

export interface ForeignAgent {
  readonly running: { readonly id: string; readonly attempt: number }[];
  /** The proposals on which it was asked to vote. */
  readonly proposals: string[];
  /** It sends neither heartbeats nor replies. */
  isSilent: boolean;
  /** Its heartbeats list nothing. */
  isForgetful: boolean;
  join(): void;
  report(reports: readonly object[]): void;
}

export function foreignAgent(
  world: SimulatedWorld,
  name: string,
  own: Partial<Profile>,
  features?: readonly string[],
): ForeignAgent {
  const { bus, clock } = world.host(name).ports('default');
  const subjects = subjectsOf('default');
  const id = name as AgentId;
  const incarnation = name.slice(0, 8);
  const said = (body: object): Uint8Array => encode({ incarnation, ...body }, 'json');
  const profile = {
    capabilities: [],
    handles: ['work'],
    priority: 0,
    slots: 1,
    electable: false,
    labels: {},
    ...own,
  };
  const agent: ForeignAgent = {
    running: [],
    proposals: [],
    isSilent: false,
    isForgetful: false,
    report: (reports) => {
      const message = {
        data: encode({ incarnation, reports }, 'columns'),
        headers: { 'Content-Type': contentTypes.columns },
      };
      bus.request({ ...message, subject: subjects.agent('report', id), timeoutMs: 2_000 }, () => undefined);
    },
    join: () => {
      const data = said({ kind: 'join', profile });
      bus.request({ subject: subjects.agent('join', id), data, timeoutMs: 2_000 }, () => undefined);
    },
  };
  bus.subscribe(subjects.inbox(id), (message) => {
    if (agent.isSilent) return;
    const body = decode(message.data, message.headers) as InboxMessage;
    if (body.kind === 'work') {
      for (const task of body.assign) agent.running.push({ id: task.id, attempt: task.attempt });
      for (const proposal of body.vote) agent.proposals.push(proposal.id);
    }
    message.respond(said({ isLeading: false, term: 0, sequence: 0 }), {});
  });
  const beat = (number: number): void => {
    clock.setTimeout(() => beat(number + 1), 1_000);
    if (agent.isSilent) return;
    const running = agent.isForgetful ? [] : agent.running;
    const data = said({
      number,
      intervalMs: 1_000,
      running,
      reportsPending: 0,
      ...(features && { features }),
    });
    bus.publish({ subject: subjects.agent('heartbeat', id), data });
  };
  clock.setTimeout(() => {
    agent.join();
    beat(1);
  }, 50);
  return agent;
}
