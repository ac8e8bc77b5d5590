/** A hand-written ledger in any format, and a stub of its leader. */
import type { Entry, LedgerEvent } from '../../../src/domain/base/events.ts';
import { problem, type ErrorCode } from '../../../src/domain/base/errors.ts';
import type { Incoming } from '../../../src/ports.ts';
import { answer, refuse } from '../../../src/runtime/messaging/respond.ts';
import type { SimulatedWorld } from '../../../src/simulation/index.ts';
import { decode, encode } from '../../../src/wire/encoding/codec.ts';
import { encodeEntry, hashOf } from '../../../src/wire/encoding/entry.ts';
import type { JoinMessage } from '../../../src/wire/messages/members.ts';
import { subjectsOf } from '../../../src/wire/subjects.ts';
import { agent, life } from '../../unit/support/harness.ts';
import { connect } from './ledger-writer.ts';

const author = { term: 1, leader: agent('old'), incarnation: life('old-1') };

/** Writes a term-start in this format. Returns a function that appends further entries. */
export function oldLedger(world: SimulatedWorld, format: number): (...events: LedgerEvent[]) => void {
  const { connection } = connect(world, 'old', 'default');
  const { clock } = world.host('old').ports('default');
  let [previous, last] = ['', 0];
  const append = (...events: LedgerEvent[]): void => {
    const entry: Entry = {
      v: 1,
      genesis: 'old',
      ...author,
      at: Math.floor(clock.wallNow()),
      previous,
      events,
    };
    const data = encodeEntry(entry);
    connection.append({ data, expectedLast: last, timeoutMs: 1_000 }, () => undefined);
    [previous, last] = [hashOf(data), last + 1];
  };
  const raised: LedgerEvent[] = format > 2 ? [{ type: 'format.raised', format }] : [];
  append({ type: 'term.started', cause: 'start', candidates: [], durationMs: 0, vacancyMs: 0 }, ...raised);
  world.runFor(100);
  return append;
}

export interface OldLeaderOptions {
  readonly format: number;
  /** Its reply to a join names the format. Default true. */
  readonly namesFormat?: boolean;
  /** It refuses every join with this code. */
  readonly refusal?: ErrorCode;
}

/** Leads for the agent `new`, and keeps sending it the task `task`. Returns the kinds of that agent's membership requests and of its reports. */
export function oldLeader(world: SimulatedWorld, options: OldLeaderOptions) {
  const { format, namesFormat = true, refusal } = options;
  const append = oldLedger(world, format);
  const { bus, clock } = world.host('old').ports('default');
  const [subjects, id] = [subjectsOf('default'), agent('new')];
  const position = { term: 1, sequence: 1 };
  const terms = [{ ...position, startedAt: 0 }];
  const ownTerm = () => ({
    term: 1,
    heartbeatIntervalMs: 1_000,
    ledgerAt: clock.wallNow(),
    incarnation: author.incarnation,
    fencingToken: 1,
    terms,
    ...(namesFormat && { format }),
  });
  const heard = { requests: [] as string[], reports: [] as string[] };
  let member: string | null = null;
  const serve = (subject: string, reply: (message: Incoming) => object): void =>
    void bus.subscribe(subject, (message) => answer(message, reply(message), position));

  bus.subscribe(subjects.agent('join', id), (message) => {
    const request = decode(message.data, message.headers) as JoinMessage;
    heard.requests.push(request.kind);
    if (request.kind === 'join' && refusal !== undefined) {
      refuse(message, problem(refusal, 'profile.retired is unknown'), position);
      return;
    }
    if (request.kind === 'join' && member === null)
      append({ type: 'member.joined', id, incarnation: life(request.incarnation), profile: request.profile });
    member = request.kind === 'leave' ? null : request.incarnation;
    answer(message, ownTerm(), position);
    assign();
  });
  serve(subjects.agent('report', id), ({ data, headers }) => {
    const { reports } = decode(data, headers) as { reports: { kind: string }[] };
    heard.reports.push(...reports.map(({ kind }) => kind));
    return { term: 1, answers: reports.map(() => 'recorded') };
  });
  serve(subjects.inbox(author.leader), () => ({
    incarnation: author.incarnation,
    isLeading: true,
    ...position,
  }));

  function assign(): void {
    if (member === null || heard.reports.length > 0) return;
    const task = { id: 'task', attempt: 1, fencingToken: 1, attemptToken: 1, type: 'work', payload: null };
    const work = { kind: 'work', term: 1, to: member, at: clock.wallNow(), format, isUnknown: false };
    const data = encode(
      { ...work, assign: [{ ...task, target: null, priority: 5 }], abort: [], vote: [] },
      'json',
    );
    bus.request({ subject: subjects.inbox(id), data, timeoutMs: 500 }, () => undefined);
  }
  const repeat = (): void => {
    clock.setTimeout(repeat, 500);
    assign();
    const directives = { ...ownTerm(), repeatMs: 500, standbys: [], hasRoom: false, entryBytesMax: 1_024 };
    bus.publish({ subject: subjects.agent('orders', author.leader), data: encode(directives, 'json') });
  };
  repeat();
  return heard;
}
