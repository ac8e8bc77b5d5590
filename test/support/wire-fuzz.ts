/**
 * A seeded stream of messages for every subject that can be published on: valid ones, mutated ones and random bytes. Each says
 * whether validation must refuse it.
 */
import Type, { type TSchema } from 'typebox';
import type { AgentId } from '../../src/domain/base/ids.ts';
import type { Headers } from '../../src/ports.ts';
import type { SeededRandom } from '../../src/simulation/index.ts';
import { contentTypes, DEPTH_FORWARDED_MAX, DEPTH_MAX, encode } from '../../src/wire/encoding/codec.ts';
import { validatorFor, type MessageValidator } from '../../src/wire/validation/validator.ts';
import { AwakeSchema, ElectionMessageSchema } from '../../src/wire/messages/elections.ts';
import { WatchSchema } from '../../src/wire/messages/events.ts';
import { HeartbeatSchema, DirectivesSchema } from '../../src/wire/messages/heartbeats.ts';
import { JoinSchema } from '../../src/wire/messages/members.ts';
import { BallotSchema } from '../../src/wire/messages/votes.ts';
import { InboxSchema, ReportSchema } from '../../src/wire/messages/work.ts';
import { subjectsOf, type AgentOperation } from '../../src/wire/subjects.ts';
import { apiSubjects, requestValidator, type ApiSubject } from '../../src/wire/operations.ts';
import { changed, sound } from './wire-values.ts';

export interface FuzzMessage {
  readonly kind: AgentOperation | 'person' | 'inbox' | 'watch' | 'api';
  readonly verb: string;
  readonly subject: string;
  /** The id in the subject, or null. */
  readonly id: string | null;
  readonly data: Uint8Array;
  readonly headers: Headers;
  /** The receiver must refuse it. */
  readonly isBad: boolean;
}

export interface Cast {
  readonly fleet: string;
  /** Existing agents. Their inboxes get messages, and only invalid messages are sent in their names. */
  readonly agents: readonly string[];
  /** Nonexistent agents, in whose names anything may be sent. */
  readonly strangers: readonly string[];
}

const schemas: Readonly<Record<string, TSchema>> = {
  heartbeat: HeartbeatSchema,
  orders: DirectivesSchema,
  awake: AwakeSchema,
  election: ElectionMessageSchema,
  join: JoinSchema,
  report: ReportSchema,
  ballot: BallotSchema,
  person: BallotSchema,
  inbox: InboxSchema,
  watch: WatchSchema,
};
const validators = new Map<string, MessageValidator<unknown>>([
  ...Object.entries(schemas).map(
    ([name, schema]) =>
      [name, validatorFor(schema, name === 'inbox' ? DEPTH_FORWARDED_MAX : DEPTH_MAX)] as const,
  ),
  // Where the verb's handler checks the request itself, nothing is judged here.
  ...apiSubjects.map((verb) => [verb, requestValidator(verb) ?? validatorFor(Type.Unknown())] as const),
]);
const agentVerbs: readonly AgentOperation[] = [
  'heartbeat',
  'orders',
  'awake',
  'election',
  'join',
  'report',
  'ballot',
];
/** The broker's message limit, less the space for headers. */
const BYTES_MAX = 1_000_000;
const oddIds = ['x'.repeat(64), 'ü', '__proto__', 'a$b', 'constructor'];

export function* fuzzMessages(random: SeededRandom, cast: Cast): Generator<FuzzMessage, never> {
  const subjects = subjectsOf(cast.fleet);
  const pick = <T>(items: readonly T[]): T => items[random.below(items.length)] as T;
  const place = (): Pick<FuzzMessage, 'kind' | 'verb' | 'subject' | 'id'> => {
    const draw = random.next();
    if (draw < 0.45) {
      const verb: ApiSubject = pick(apiSubjects);
      return { kind: 'api', verb, subject: subjects.api(verb), id: null };
    }
    if (draw < 0.5) return { kind: 'watch', verb: 'watch', subject: subjects.watch, id: null };
    const ids = random.next() < 0.5 ? cast.agents : random.next() < 0.9 ? cast.strangers : oddIds;
    const id = pick(ids);
    if (draw < 0.6) return { kind: 'inbox', verb: 'inbox', subject: subjects.inbox(id as AgentId), id };
    if (draw < 0.65)
      return { kind: 'person', verb: 'person', subject: subjects.people.replace('*', id), id: null };
    const verb = pick(agentVerbs);
    return { kind: verb, verb, subject: subjects.agent(verb, id as AgentId), id };
  };
  for (;;) {
    const at = place();
    const { data, headers } = fuzzBody(random, sound[at.verb] ?? [{}]);
    const isNameless =
      at.kind === 'person'
        ? subjects.personOf(at.subject) === null
        : agentVerbs.includes(at.kind as AgentOperation) && subjects.senderOf(at.subject) === null;
    const validator = validators.get(at.verb);
    if (validator === undefined) throw new Error(`no schema for ${at.verb}`);
    const isBad = isNameless || validator.admit(data, headers).kind === 'bad';
    // Broker permissions prevent valid messages in another agent's name. Triggers have their own tests.
    const isHeld = at.id !== null && at.kind !== 'inbox' && cast.agents.includes(at.id);
    if (data.length > BYTES_MAX || (!isBad && (isHeld || at.verb === 'trigger'))) continue;
    yield { ...at, data, headers, isBad };
  }
}

/** A body that is one of these examples, a mutation of one, or noise. */
export function fuzzBody(
  random: SeededRandom,
  examples: readonly unknown[],
): { readonly data: Uint8Array; readonly headers: Headers } {
  const draw = random.next();
  if (draw < 0.1) return { data: noise(random), headers: headersOf(random) };
  const value = changed(
    random,
    examples[random.below(examples.length)],
    draw < 0.25 ? 0 : 1 + random.below(3),
  );
  const format = random.next() < 0.5 ? 'json' : 'msgpack';
  const data = encode(value ?? null, format);
  const headers =
    random.next() < 0.7
      ? {}
      : random.next() < 0.7
        ? { 'Content-Type': contentTypes[format] }
        : headersOf(random);
  return { data: draw < 0.4 ? damaged(random, data) : data, headers };
}

function headersOf(random: SeededRandom): Headers {
  const all: readonly Headers[] = [
    {},
    { 'Content-Type': 'application/json' },
    { 'Content-Type': 'application/msgpack' },
    { 'Content-Type': '' },
    { 'content-type': 'text/html; charset=x' },
    { 'Nats-Rollup': 'all', 'Nats-Expected-Last-Sequence': '1' },
    { 'Conclave-Request-Id': 'x'.repeat(5_000), 'Conclave-Term': '9007199254740993' },
  ];
  return all[random.below(all.length)] ?? {};
}

/** `{"type":"work","payload":…}` in MessagePack. */
const work = (...payload: number[]): Uint8Array =>
  Buffer.concat([Buffer.from('\x82\xa4type\xa4work\xa7payload', 'latin1'), Uint8Array.from(payload)]);

/** Messages that are valid except for a value at or beyond the limits of the encoding. */
const awkward: readonly (() => Uint8Array)[] = [
  () => new TextEncoder().encode('{"type":"work","payload":{"id":9007199254740993}}'),
  () => new TextEncoder().encode(`{"type":"work","payload":[${'9'.repeat(100_000)}]}`),
  () => encode({ type: 'work', payload: Object.fromEntries(Array(70_000).entries()) }, 'msgpack'),
  // Integers of 64 bits, a key that is a number, bytes, and times in all three forms.
  () => work(0xcf, 0, 0x20, 0, 0, 0, 0, 0, 1),
  () => work(0xd3, 0xff, 0xdf, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff),
  () => work(0x81, 7, 0xc3),
  () => work(0xc4, 2, 1, 200),
  () => work(0xd6, 0xff, 0, 0, 0, 1),
  () => work(0xd7, 0xff, 0, 0, 0, 4, 0, 0, 0, 1),
  () => work(0xc7, 12, 0xff, 0, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0, 1),
];

/** Truncates the data, changes some bytes, or swaps its ends. */
function damaged(random: SeededRandom, data: Uint8Array): Uint8Array {
  const draw = random.next();
  if (draw < 0.4) return data.slice(0, random.below(data.length + 1));
  const copy = data.slice();
  for (let i = 0; i <= random.below(4) && copy.length > 0; i += 1)
    copy[random.below(copy.length)] = random.below(256);
  return copy;
}

/** Bytes that are invalid from the start, including false sizes and depths. */
function noise(random: SeededRandom): Uint8Array {
  const draw = random.below(11);
  const bytes = (...values: number[]): Uint8Array => Uint8Array.from(values);
  switch (draw) {
    case 0:
      return new Uint8Array(0);
    case 1:
      return Uint8Array.from({ length: random.below(300) }, () => random.below(256));
    // Maps, lists, strings and extensions that claim a length of four billion.
    case 2:
      return bytes([0xdf, 0xdd, 0xdb, 0xc6, 0xc9][random.below(5)] ?? 0, 0xff, 0xff, 0xff, 0xff, 1, 2, 3);
    case 3:
      return new Uint8Array(1 + random.below(20_000)).fill(0x91);
    case 4:
      return new Uint8Array(1 + random.below(20_000)).fill(0x81);
    case 5:
      return new TextEncoder().encode('['.repeat(1 + random.below(20_000)));
    case 6:
      return new TextEncoder().encode('{"a":'.repeat(1 + random.below(5_000)));
    case 7:
      return new Uint8Array(random.below(100_000)).fill(0x20);
    // Extensions: dates, errors, sets, regular expressions, typed arrays, records.
    case 8:
      return bytes(
        0xd4 + random.below(5),
        [0xff, 0x65, 0x73, 0x78, 0x74, 0x72, 0x69][random.below(7)] ?? 0,
        ...Array.from({ length: 16 }, () => random.below(256)),
      );
    case 9:
      return awkward[random.below(awkward.length)]?.() ?? bytes();
    default:
      return new TextEncoder().encode(`{"type":"work","payload":"${'\\u0000'.repeat(random.below(5_000))}"}`);
  }
}
