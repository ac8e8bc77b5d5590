/**
 * What a signal does to the agents of this process. They leave, and the program has `FINISH_MS` to end by itself. If the
 * process is still there then, the signal is raised again and ends it. A second signal ends the process at once.
 *
 * A program that listens to the signal itself ends in its own way: then the agents leave, and no more is done. It
 * is asked before any listener has run, since one that listens once is not listed afterwards.
 */
import { constants } from 'node:os';
import { processWide } from './process-wide.ts';

interface Leaver {
  readonly ended: Promise<void>;
  leave(): Promise<void>;
}

export const endingSignals = ['SIGTERM', 'SIGINT', 'SIGHUP'] as const;

/** Ctrl-C may arrive twice: from the terminal, and from a parent that passes it on. */
export const SAME_PRESS_MS = 50;
/** Time for the code after `await agent.ended`, counted from when the last agent has left. */
const FINISH_MS = 3_000;
/** Node's exit code for a program that waits at its top level for what never comes. Such a one relies on the signal to end it. */
const UNSETTLED_AWAIT = 13;
/** A raised signal ends a process before this is over, unless the process is the first of a container. */
const RAISED_MS = 100;

interface Told {
  readonly signal: NodeJS.Signals;
  readonly at: number;
  /** Nobody else listened to it. */
  readonly isOurs: boolean;
}

/** One listener, from whichever copy of this module came first, serves the agents of all copies. */
const shared = processWide('signals', () => ({ agents: new Set<Leaver>(), told: null as Told | null, hear }));
const { agents } = shared;
/** The program waits for a join that the signal has cut short, so it cannot finish. */
let isStuck = false;

/** For as long as the agent has not ended. */
export function leaveOnSignals(agent: Leaver): void {
  if (agents.size === 0 && !isEnding())
    for (const signal of endingSignals) process.prependListener(signal, shared.hear);
  agents.add(agent);
  const forget = (): void => {
    agents.delete(agent);
    if (agents.size === 0) allGone();
  };
  agent.ended.then(forget, forget);
  if (isEnding()) leave(agent);
}

/** A signal ends this process once its agents have left. */
export function isEnding(): boolean {
  return shared.told?.isOurs === true;
}

/** For a join that the signal has cut short. Never settles: the process ends as soon as its agents have left. */
export function endOfProcess(): Promise<never> {
  isStuck = true;
  if (agents.size === 0) allGone();
  return new Promise(() => undefined);
}

/** Whether a signal is the one before it once more, and not a second one. */
export function isSamePress(before: number, now: number): boolean {
  return now - before < SAME_PRESS_MS;
}

/** As a shell says that a signal has ended a process. */
export function exitCodeOfSignal(signal: NodeJS.Signals): number {
  return 128 + constants.signals[signal];
}

function hear(signal: NodeJS.Signals): void {
  const isOurs = othersOn(signal) === 0;
  // To programs that listen to it, it says to read their configuration again.
  if (signal === 'SIGHUP' && !isOurs) return;
  const before = shared.told;
  const now = performance.now();
  if (before === null) {
    shared.told = { signal, at: now, isOurs };
    for (const agent of agents) leave(agent);
  } else if (isOurs && !before.isOurs) {
    // Who listened has done its part, and has raised the signal again. Ours is not done.
    shared.told = { signal, at: now, isOurs };
  } else if (isOurs && !isSamePress(before.at, now)) raise(signal);
}

function leave(agent: Leaver): void {
  // Whoever waits for `ended` hears what went wrong.
  agent.leave().catch(() => undefined);
}

function allGone(): void {
  const last = shared.told;
  if (last?.isOurs !== true) forgetSignals();
  else if (isStuck) setImmediate(raise, last.signal);
  else letFinish(last.signal);
}

function letFinish(signal: NodeJS.Signals): void {
  setTimeout(raise, FINISH_MS, signal).unref();
  process.once('exit', () => {
    if (process.exitCode !== UNSETTLED_AWAIT) return;
    process.exitCode = exitCodeOfSignal(signal);
    raise(signal);
  });
}

function forgetSignals(): void {
  shared.told = null;
  for (const signal of endingSignals) process.removeListener(signal, shared.hear);
}

function raise(signal: NodeJS.Signals): void {
  for (const each of endingSignals) process.removeListener(each, shared.hear);
  const isHeard = othersOn(signal) > 0;
  process.kill(process.pid, signal);
  if (!isHeard) setTimeout(() => process.exit(exitCodeOfSignal(signal)), RAISED_MS);
}

/**
 * Listeners beside ours that end the process, or keep it from ending. The package `signal-exit`, which many others use,
 * listens only to tidy up, and waits for whoever else listens to end the process.
 */
function othersOn(signal: NodeJS.Signals): number {
  const others = process.listeners(signal).filter((listener) => listener !== shared.hear).length;
  return others - tidiers();
}

interface Emitter {
  readonly count?: number;
}

/** How many copies of `signal-exit` listen; it leaves their number there for the others of its kind. */
function tidiers(): number {
  const { __signal_exit_emitter__: third } = process as { readonly __signal_exit_emitter__?: Emitter };
  const fourth = (globalThis as Record<symbol, Emitter | undefined>)[Symbol.for('signal-exit emitter')];
  return (third?.count ?? 0) + (fourth?.count ?? 0);
}
