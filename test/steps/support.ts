/** A simulated fleet that runs one function as a workflow under either replay rule, or as the method of an actor. */
import { defineActor, defineWorkflow } from '../../src/index.ts';
import { silentLog } from '../../src/runtime/messaging/log.ts';
import { deployedFleet } from '../simulation/support/deployed-fleet.ts';

export const MINUTE = 60_000;
export const hosts = ['strict', 'lenient', 'actor'];
export const hang = () => new Promise(() => undefined);
export const throwing = (error: Error) => () => Promise.reject(error);

/** `body` gets the context and `act(name, fn)`, which makes a step's function that notes each of its calls in `effects`. */
export async function running(host, body, { settings, ...options } = {}) {
  const simulation = await deployedFleet(settings);
  const { fleet, deploy, hostOf } = simulation;
  const [effects, warnings] = [[], []];
  const act = (name, fn) => (info) => (effects.push(name), fn?.(info));
  const run = (context) => body(context, act, simulation);
  const type =
    host === 'actor'
      ? defineActor('work', { state: () => ({}), methods: { run }, ...options })
      : defineWorkflow('work', { replay: host, ...options }).handle((_, context) => run(context));
  const log = { ...silentLog, warn: (_, text) => warnings.push(text) };
  let lives = 0;
  const join = () => deploy(`worker-${(lives += 1)}`, [host === 'actor' ? type.handle() : type], { log });
  await join();
  const task = host === 'actor' ? null : await fleet.submit({ type: 'work' });
  const answer =
    host === 'actor'
      ? fleet
          .actor(type, 'one')
          .call('run')
          .catch((error: unknown) => error)
      : null;
  /** The result, or the error. */
  const end = () => simulation.settled(answer ?? task.outcome().then(({ result, error }) => error ?? result));
  const crash = async () => {
    await simulation.pass(5_000);
    hostOf(`worker-${lives}`).crash();
    await join();
  };
  return { ...simulation, task, effects, warnings, end, crash };
}
