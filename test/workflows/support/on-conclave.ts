/** Runs random workflows on a simulated fleet, with or without crashes, elections and deployments. */
import { defineTask, DoNotRetry, type TaskHandler, type WorkflowContext } from '../../../src/index.ts';
import { simulateFleet, type Simulation } from '../../../src/simulation/index.ts';
import { PADDING } from '../../support/caches.ts';
import { fails, interpret, nameOf, programOf, type Begin, type Program } from './programs.ts';
import type { Observation } from './reference.ts';

export interface Played extends Omit<Observation, 'effects'> {
  readonly program: Program;
  readonly status: string;
  /** How often each effect happened. */
  readonly effects: ReadonlyMap<string, number>;
  /** False if it was cancelled before its first step. */
  readonly hasEnded: boolean;
}

const PROGRAMS = 4;
const AGENTS = ['ada', 'bob', 'cleo'];
/** Few heartbeats and probes, which otherwise take most of the time. */
const settings = {
  formatDelayMs: 1,
  heartbeatIntervalMs: 2_500,
  probeIntervalMs: 2_000,
  leaderSilenceMs: 6_000,
  standbysMax: 2,
};
/** Without faults, durations are long beside the fleet's own delays, so that the order of ends is certain. */
const UNIT_MS = { calm: 15_000, faulty: 1_500 };

/** `isPadded`: each workflow saves enough for its agent to cache it. */
export async function play(seed: number, hasFaults: boolean, isPadded: boolean): Promise<Played[]> {
  const simulation = simulateFleet({ seed, crashes: hasFaults ? 0.15 : 0 });
  const { world, sleep } = simulation;
  const random = world.random('programs');
  const unitMs = hasFaults ? UNIT_MS.faulty : UNIT_MS.calm;
  const runs = Array.from({ length: PROGRAMS }, () => ({
    program: programOf(random, unitMs, hasFaults),
    effects: new Map<string, number>(),
    attempts: new Map<number, { ends: string[]; outcome: unknown }>(),
  }));
  const happen = (run: number, effect: string) => {
    const { effects } = runs[run]!;
    effects.set(effect, (effects.get(effect) ?? 0) + 1);
  };

  const beginOn =
    (run: number, context: WorkflowContext): Begin =>
    (leaf, { use, state, signal }) => {
      const { name } = leaf;
      if (leaf.kind === 'sleep') return context.sleep(name, leaf.ms, { signal });
      if (leaf.kind === 'receive')
        return context
          .receive<{ n: number }>(name, { type: leaf.type, timeoutMs: leaf.timeoutMs, signal })
          .then((message) => message?.n);
      if (leaf.kind === 'call')
        return context.call(
          name,
          { type: 'child', payload: { ...leaf, run, state }, maxRetries: 50 },
          { signal },
        );
      const work = async ({ attempt }: { attempt: number }) => {
        happen(run, `${name}#${use}.${attempt} ${state}`);
        if (leaf.ms > 0) await sleep(leaf.ms);
        if (fails(leaf, use, attempt)) throw new RangeError(name);
        return state;
      };
      const backoff = { firstMs: hasFaults ? 2_000 : 1 };
      return context.step(name, work, { retries: leaf.retries, backoff, cancellable: !leaf.isCleanup });
    };
  const tasksOf = (version: number): TaskHandler[] => [
    ...[{}, { cleanupMs: 3_600_000 }].map((options, i) =>
      defineTask(`flow-${i}`, { ...options, version }).handle(async ({ payload, attempt }, context) => {
        const { program, attempts } = runs[payload as number]!;
        if (isPadded) void context.save('padding', PADDING);
        const { ends, result } = interpret(program, beginOn(payload as number, context));
        let failure: unknown;
        const outcome = await result.catch((error: unknown) => nameOf((failure = error)));
        attempts.set(attempt, { ends: [...ends], outcome });
        if (failure !== undefined && program.throws)
          throw new DoNotRetry(String(outcome), { cause: failure });
        return outcome;
      }),
    ),
    defineTask('child').handle(async ({ payload }, context) => {
      const child = payload as { name: string; run: number; state: string; ms: number; fails: boolean };
      await context.step('begin', () => happen(child.run, `${child.name} ${child.state}`));
      await context.sleep('work', child.ms);
      if (child.fails) throw new DoNotRetry('on purpose');
      return child.state;
    }),
  ];
  const join = (id: string, version: number) =>
    simulation.joinFleet({ id, slots: 16, tasks: tasksOf(version), settings });
  for (const id of AGENTS) await join(id, 1);
  const fleet = await simulation.connectFleet({ timeoutMs: 120_000 });

  const disturbed = hasFaults ? disturb(simulation, join) : null;
  const played = runs.map(async ({ program, effects, attempts }, run): Promise<Played> => {
    const task = await fleet.submit({
      type: program.cancelAt === null ? 'flow-0' : 'flow-1',
      payload: run,
      maxRetries: 50,
    });
    const from = world.now;
    const unlessEnded = (error: unknown) => {
      if ((error as { code?: string }).code !== 'ALREADY_ENDED') throw error;
    };
    const send = async () => {
      for (const [n, { type, at }] of program.messages.entries()) {
        await sleep(Math.max(0, from + at - world.now));
        await task.send({ type, n }).catch(unlessEnded);
      }
    };
    const { cancelAt } = program;
    void Promise.all([
      send(),
      cancelAt === null ? null : sleep(cancelAt).then(() => task.cancel().catch(unlessEnded)),
    ]);
    const { status, attempt, result, error } = await task.outcome();
    const last = attempts.get(attempt);
    if (status === 'failed' && error?.name !== 'DoNotRetry')
      throw new Error(`the task failed: ${error?.message}`);
    const outcome = status === 'completed' ? result : status === 'failed' ? error?.message : last?.outcome;
    return { program, status, effects, outcome, ends: last?.ends ?? [], hasEnded: last !== undefined };
  });
  const all = await simulation.settled(Promise.all(played));
  await simulation.settled(Promise.resolve(disturbed));
  const { problems } = simulation.report();
  if (problems.length > 0) throw new Error(`the ledger is wrong: ${JSON.stringify(problems)}`);
  return all;
}

/** Besides the crashes that follow a write: one at any time, an election, and a deployment of the next version. */
async function disturb(
  simulation: Simulation,
  join: (id: string, version: number) => Promise<unknown>,
): Promise<void> {
  const random = simulation.world.random('disturbances');
  const pause = () => simulation.sleep(random.below(3_000));
  await pause();
  const newcomer = await simulation.connectFleet({ timeoutMs: 120_000 });
  await join('dora', 1);
  await pause();
  if (simulation.hostOf('dora').isAlive) simulation.hostOf('dora').crash();
  await newcomer.elect().catch(() => undefined);
  await pause();
  await join('erik', 2);
  await join('finn', 2);
  // It may have crashed, and then never answers.
  void simulation
    .agentOf(AGENTS[random.below(AGENTS.length)]!)
    .leave()
    .catch(() => undefined);
}
