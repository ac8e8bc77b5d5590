/** Systems that run workflows or keep actors' state, and the load that each of them gets. */
import { randomBytes } from 'node:crypto';

export const STEPS = 5;
/** How long a step takes that waits, as one does that asks a nearby service. */
export const STEP_WAIT_MS = 1;
/** Workflows or events that are in flight at any time. */
export const UNDER_WAY = 200;
export const INSTANCES = 1_000;
/** The state of each kind of actor, apart from its counter. */
export const CONTEXT_BYTES = { small: 200, large: 20_000 } as const;
export type ActorSize = keyof typeof CONTEXT_BYTES;
/** In Conclave, a statechart of either size, or a small actor with methods. Each call of the last kind has an idempotency key. */
export type ActorKind = ActorSize | 'methods' | 'keyed methods';
export const ANSWER_BYTES = 5_000;

/** Actors of one kind, by number. No statechart gets an event while it has another in flight. */
export interface Actors {
  /** Sends an event, and resolves with its reply, which comes when the new state is stored. Throws if the reply has a wrong count. */
  readonly request: (instance: number) => Promise<void>;
  /** Throws unless each of the first `INSTANCES` actors has stored its whole state, and has counted each of its events once. */
  check(): Promise<void>;
}

/** Counts each actor's events, to compare with what the actor says. */
export class EventCounts {
  readonly #counts = new Map<number, number>();
  /** By actor: the counts that no reply has had yet. */
  readonly #due = new Map<number, Set<unknown>>();

  /** `send` resolves with the count in its reply. Restate takes concurrent calls in any order, so each count must only come once. */
  async add(instance: number, send: () => Promise<unknown>): Promise<void> {
    const count = (this.#counts.get(instance) ?? 0) + 1;
    this.#counts.set(instance, count);
    const due = this.#due.get(instance) ?? new Set();
    this.#due.set(instance, due.add(count));
    const answer = await send();
    if (!due.delete(answer))
      throw new Error(`actor ${instance} answered ${JSON.stringify(answer)} to event ${count}`);
  }

  async check(size: ActorSize, read: (instance: number) => Promise<ActorState>): Promise<void> {
    for (const [instance, expected] of this.#counts) {
      if (instance >= INSTANCES) continue;
      const { text, count } = await read(instance);
      if (count !== expected || text.length !== CONTEXT_BYTES[size])
        throw new Error(`actor ${instance} has ${count} of ${expected} events, and ${text.length} bytes`);
    }
  }
}

export interface ActorState {
  readonly text: string;
  readonly count: number;
}

/** Random, so that no store can compress it. */
export function randomText(bytes: number): string {
  return randomBytes(bytes).toString('base64url').slice(0, bytes);
}

/** Whatever it confirms is on disk. */
export interface DurableContestant {
  readonly name: string;
  /** Runs one workflow of `STEPS` steps that do nothing. Resolves with its result. */
  workflow(): Promise<void>;
  /** The same with steps that each wait for `STEP_WAIT_MS`. Only for the contestants of random arrivals. */
  readonly waitingWorkflow?: () => Promise<void>;
  /** Runs one workflow with so many steps, each followed by a wait of 1 ms. Only Conclave and Restate have these two. */
  readonly longWorkflow?: (waits: number) => Promise<void>;
  /** Runs one workflow that makes so many calls at once, to a handler that does nothing. */
  readonly fanOut?: (calls: number) => Promise<void>;
  /** Only the kinds that it has. */
  readonly actors: Readonly<Partial<Record<ActorKind, Actors>>>;
  close(): Promise<void>;
}

/** Calls `run` from `UNDER_WAY` loops for this long, and waits for the calls in flight. Returns how many there were. */
export async function callsWithin(ms: number, run: (instance: number) => Promise<void>): Promise<number> {
  const until = performance.now() + ms;
  let calls = 0;
  // Each loop has instances of its own, so no instance gets two events at once.
  const loop = async (first: number): Promise<void> => {
    for (let instance = first; performance.now() < until; instance = (instance + UNDER_WAY) % INSTANCES) {
      await run(instance);
      calls += 1;
    }
  };
  await Promise.all(Array.from({ length: UNDER_WAY }, (_, first) => loop(first)));
  return calls;
}

/** Calls `run` once for each of the `INSTANCES` instances, from `UNDER_WAY` loops. Returns how many calls there were. */
export async function callEach(run: (instance: number) => Promise<unknown>): Promise<number> {
  const loop = async (first: number): Promise<void> => {
    for (let instance = first; instance < INSTANCES; instance += UNDER_WAY) await run(instance);
  };
  await Promise.all(Array.from({ length: UNDER_WAY }, (_, first) => loop(first)));
  return INSTANCES;
}

/** Each step adds one, so a workflow that skipped a step is noticed. */
export function checkResult(result: unknown, steps = STEPS): void {
  if (result !== steps) throw new Error(`a workflow returned ${JSON.stringify(result)}, not ${steps}`);
}
