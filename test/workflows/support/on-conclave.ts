/** Runs random workflows on a simulated fleet, with or without crashes, elections and deployments. */
import type { Fleet } from '../../../src/index.ts';
import { simulateFleet, type Simulation } from '../../../src/simulation/index.ts';
import { withMoreRetries } from './as-workflow.ts';
import { checkReplays } from './checks.ts';
import { chooseFeatures, type Feature, type Mode } from './features.ts';
import { ProgramGenerator } from './generate.ts';
import { flowTypeOf, handlersOf, type Setting } from './handlers.ts';
import { watchLedger } from './ledger-watch.ts';
import type { Program } from './programs.ts';
import { Run } from './run.ts';
import { withShortSleeps } from './short-sleeps.ts';
import { withStepOptions } from './step-options.ts';
import { eager, eagerlyCold } from '../../archive/support/eager.ts';

const PROGRAMS = 4;
const AGENTS = ['ada', 'bob'];
/** Few heartbeats and probes, which otherwise take most of the time. */
const settings = {
  formatDelayMs: 1,
  heartbeatIntervalMs: 5_000,
  probeIntervalMs: 4_000,
  leaderSilenceMs: 12_000,
  standbysMax: 2,
};
/** Without faults, durations are long beside the fleet's own delays, so that the order of ends is certain. */
const UNIT_MS = { calm: 15_000, faulty: 1_500 };
/** Virtual time after which a task counts as stuck. */
const PATIENCE_MS = 3_600_000;
const SKIP_MS_MAX = 20_000;

interface Options extends Pick<Setting, 'hasFaults' | 'isPadded'> {
  readonly features: readonly Feature[];
  readonly mode: Mode;
  /** Whether the fleet archives everything at once. */
  readonly isEager?: boolean;
}

export async function play(
  seed: number,
  { hasFaults, isPadded, features, mode, isEager }: Options,
): Promise<Run[]> {
  const simulation = simulateFleet({ seed, crashes: hasFaults ? 0.15 : 0 });
  const { world } = simulation;
  const [random, forFeatures] = [world.random('programs'), world.random('features')];
  const unitMs = hasFaults ? UNIT_MS.faulty : UNIT_MS.calm;
  const [forOptions, forSleeps] = [world.random('step options'), world.random('short sleeps')];
  const generated = Array.from({ length: PROGRAMS }, () =>
    new ProgramGenerator({
      random,
      unitMs,
      mayCancel: hasFaults,
      features: chooseFeatures(forFeatures, features),
    }).program(),
  ).map((program) => withShortSleeps(withStepOptions(program, forOptions, features), forSleeps, features));
  const programs = mode === 'workflow' ? withMoreRetries(generated) : generated;
  const runs = programs.flatMap(withSuccessor).map((program) => new Run(program, mode, () => world.now));
  const setting = { simulation, runs, hasFaults, isPadded };
  const ended = watchLedger(setting, PROGRAMS);
  const join = (id: string, version: number) =>
    simulation.joinFleet({
      id,
      slots: 32,
      tasks: handlersOf(setting, id, version),
      settings: { ...settings, ...(isEager && { ...eager, ...eagerlyCold }) },
    });
  for (const id of hasFaults ? AGENTS : AGENTS.slice(0, 1)) await join(id, 1);
  const fleet = await simulation.connectFleet({ timeoutMs: 120_000 });

  const disturbed = hasFaults ? disturb(simulation, join) : null;
  const driven = Promise.all(programs.map((program) => drive(setting, fleet, program)));
  const tooLate = driven.then(() => runOutOfPatience(simulation));
  await simulation.settled(Promise.all([disturbed, Promise.race([ended, tooLate])]));
  const { problems } = simulation.report();
  if (problems.length > 0) throw new Error(`the ledger is wrong: ${JSON.stringify(problems)}`);
  if (mode !== 'lenient') await checkReplays(setting, handlersOf);
  // A call that is still open would keep this world running beside the next test.
  world.after(0, () => {
    throw new Error('the run is over');
  });
  return runs.filter(({ status }) => status !== 'unsubmitted');
}

/** The simulation skips to its next timer while a replay waits quietly for a branch, so one long timer would fire too early. */
async function runOutOfPatience({ sleep }: Simulation): Promise<void> {
  for (let ms = 0; ms < PATIENCE_MS; ms += SKIP_MS_MAX) await sleep(SKIP_MS_MAX);
}

const withSuccessor = (program: Program): Program[] =>
  program.successor === null ? [program] : [program, program.successor];

/** Submits the program, and then sends its messages and its cancellation. Those of a successor go to the first id too. */
async function drive(
  { simulation, runs, hasFaults }: Setting,
  fleet: Fleet,
  program: Program,
): Promise<void> {
  const { world, sleep } = simulation;
  const { cancelAt } = program;
  const index = runs.findIndex((run) => run.program === program);
  const task = await fleet.submit({
    type: flowTypeOf(runs[index]!, index),
    payload: { run: index },
    // Enough for the crashes, and few enough for a lasting refusal to end the task soon.
    maxRetries: hasFaults ? 12 : 3,
    backoff: { firstMs: 500, maxMs: 1_000 },
  });
  const from = world.now;
  const unlessEnded = (error: unknown) => {
    if ((error as { code?: string }).code !== 'ALREADY_ENDED') throw error;
  };
  const send = async ({ messages }: Program) => {
    for (const [n, { type, at }] of messages.entries()) {
      await sleep(Math.max(0, from + at - world.now));
      await task.send({ type, n }).catch(unlessEnded);
    }
  };
  // A failed run would go on with another outcome of its last step.
  const hasFailed = () =>
    runs.some((run) => withSuccessor(program).includes(run.program) && run.status === 'failed');
  const cancel = () => (hasFailed() ? null : task.cancel().catch(unlessEnded));
  await Promise.all([
    ...withSuccessor(program).map(send),
    cancelAt === null ? null : sleep(cancelAt).then(cancel),
  ]);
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
  // It may have crashed, and then never answers.
  void simulation
    .agentOf(AGENTS[random.below(AGENTS.length)]!)
    .leave()
    .catch(() => undefined);
}
