/**
 * Signal handling for the agents of this process. On a signal they leave, and the program has `FINISH_MS` to exit by itself. After
 * that the signal is raised again and ends the process. A second signal ends it immediately.
 *
 * If the program has its own listener, the agents leave and exiting is up to the program. Our listener is prepended so that it
 * sees the others before they run: a `once` listener is no longer registered afterwards.
 */
import { constants } from 'node:os';
import { processWide } from '../../lib/process-wide.ts';

interface Leaver {
  readonly ended: Promise<void>;
  leave(): Promise<void>;
}

export const endingSignals = ['SIGTERM', 'SIGINT', 'SIGHUP'] as const;

/** Ctrl-C may arrive twice: from the terminal, and from a parent that passes it on. */
export const SAME_PRESS_MS = 50;
/** Time for the code after `await agent.ended`, counted from when the last agent has left. */
const FINISH_MS = 3_000;
/** Node's exit code for an unsettled top-level await. Such a program relies on the signal to end it. */
const UNSETTLED_AWAIT = 13;
/** A raised signal ends the process within this time, unless the process is PID 1 of a container. */
const RAISED_MS = 100;

interface SignalTarget {
  readonly signal: NodeJS.Signals;
  readonly at: number;
  /** The program had no listener of its own for the signal. */
  readonly isOurs: boolean;
}

/** One listener, from whichever copy of this module came first, serves the agents of all copies. */
const shared = processWide('signals', () => ({
  agents: new Set<Leaver>(),
  told: null as SignalTarget | null,
  hear,
}));
const { agents } = shared;
/** The program is awaiting a join that the signal interrupted, so it cannot finish by itself. */
let isStuck = false;

/** Makes the agent leave on a signal. The registration lasts until the agent ends. */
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

/** Whether a signal will end this process once its agents have left. */
export function isEnding(): boolean {
  return shared.told?.isOurs === true;
}

/** For a join that a signal interrupted. Never settles: the process ends as soon as its agents have left. */
export function endOfProcess(): Promise<never> {
  isStuck = true;
  if (agents.size === 0) allGone();
  return new Promise(() => undefined);
}

/** Whether a signal is a duplicate delivery of the previous one. */
export function isSamePress(before: number, now: number): boolean {
  return now - before < SAME_PRESS_MS;
}

/** The shell convention for the exit code of a process ended by a signal. */
export function exitCodeOfSignal(signal: NodeJS.Signals): number {
  return 128 + constants.signals[signal];
}

function hear(signal: NodeJS.Signals): void {
  const isOurs = othersOn(signal) === 0;
  // A program that handles SIGHUP conventionally reloads its configuration and keeps running.
  if (signal === 'SIGHUP' && !isOurs) return;
  const before = shared.told;
  const now = performance.now();
  if (before === null) {
    shared.told = { signal, at: now, isOurs };
    for (const agent of agents) leave(agent);
  } else if (isOurs && !before.isOurs) {
    // The program's listener has finished and re-raised the signal. Our agents are still leaving.
    shared.told = { signal, at: now, isOurs };
  } else if (isOurs && !isSamePress(before.at, now)) raise(signal);
}

function leave(agent: Leaver): void {
  // Errors are reported through `ended`.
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
 * Counts the other listeners that decide whether the process exits. Those of the widely used `signal-exit` package are excluded:
 * they only clean up, and leave exiting to any other listener.
 */
function othersOn(signal: NodeJS.Signals): number {
  const others = process.listeners(signal).filter((listener) => listener !== shared.hear).length;
  return others - tidiers();
}

interface Emitter {
  readonly count?: number;
}

/** The number of listening copies of `signal-exit`, which its versions 3 and 4 each publish in a global. */
function tidiers(): number {
  const { __signal_exit_emitter__: third } = process as { readonly __signal_exit_emitter__?: Emitter };
  const fourth = (globalThis as Record<symbol, Emitter | undefined>)[Symbol.for('signal-exit emitter')];
  return (third?.count ?? 0) + (fourth?.count ?? 0);
}
