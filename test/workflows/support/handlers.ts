/** The task types that run generated programs, and note what they see and do. */
import {
  defineTask,
  defineWorkflow,
  DoNotRetry,
  RetryLater,
  type RunningTask,
  type TaskHandler,
  type StepInfo,
  type TaskContext,
} from '../../../src/index.ts';
import { workflowOf } from '../../../src/runtime/agent/workflows/workflow-attempt.ts';
import { compileFunction } from 'node:vm';
import type { Simulation } from '../../../src/simulation/index.ts';
import { PADDING } from '../../support/caches.ts';
import { exactValueOf, leftToType, StableValueWatch, stateIn } from './as-workflow.ts';
import { inputOf } from './checks.ts';
import { Interpreter, type Beginning, type Host } from './interpret.ts';
import { changedNamesIn, LAST_SLEEP, type Call, type Leaf, type Node, type Step } from './programs.ts';
import type { Effect, Run } from './run.ts';
import { Declined, errorOf, fails, nameOf, Outage } from './step-errors.ts';
import { lenient } from '../../support/lenient.ts';

export interface Setting {
  readonly simulation: Simulation;
  /** A successor follows its predecessor. */
  readonly runs: readonly Run[];
  readonly hasFaults: boolean;
  /** Each workflow saves enough for its agent to cache it. */
  readonly isPadded: boolean;
}

/** The payload of a task or a message. `run` is an index of `runs`. */
export interface Payload {
  readonly run: number;
  /** The effect that has happened when the ledger has this payload. */
  readonly effect?: string;
  /** For a successor: the outcome of its predecessor. */
  readonly outcome?: unknown;
}

type Child = Call & Payload & { readonly state: string };

/** Starts the message of an error that the program itself has thrown. */
export const THROWN = 'the program threw ';
/** Longer than any test waits. */
const CLEANUP_MS = 86_400_000;

/** A list of changed names belongs to one program. */
export function flowTypeOf({ program, mode }: Run, index: number): string {
  if (mode === 'listed') return `flow-${index}`;
  return program.cancelAt === null ? 'flow' : 'flow-with-cleanup';
}

export function handlersOf(setting: Setting, agent: string, version: number): TaskHandler[] {
  const { mode: common } = setting.runs[0]!;
  const define = (type: string, options: object) =>
    common === 'workflow'
      ? defineWorkflow(type, { ...options, errors: { Declined } })
      : defineWorkflow(type, { ...lenient, ...options, replay: common === 'lenient' ? 'lenient' : 'strict' });
  const flow = (type: string, options: { cleanupMs?: number; changed?: string[] }) =>
    define(type, { ...options, version }).handle((task, context) =>
      new Attempt(setting, agent, (task.payload as Payload).run, context).flow(task),
    );
  const child = (type: string, options: { cleanupMs?: number }) =>
    define(type, options).handle(({ payload }, context) =>
      new Attempt(setting, agent, (payload as Payload).run, context).child(payload as Child),
    );
  return [
    flow('flow', {}),
    flow('flow-with-cleanup', { cleanupMs: CLEANUP_MS }),
    ...setting.runs.flatMap((run, index) => {
      const { mode, program } = run;
      const cleanup = program.cancelAt === null ? {} : { cleanupMs: CLEANUP_MS };
      return mode === 'listed'
        ? flow(flowTypeOf(run, index), { ...cleanup, changed: changedNamesIn(program) })
        : [];
    }),
    child('child', {}),
    child('child-with-cleanup', { cleanupMs: CLEANUP_MS }),
    defineTask('started').handle(() => null),
    defineWorkflow('recipient', lenient).handle((_, { receive }) => receive('never', { type: 'never' })),
  ];
}

const callers = new Map<string, (fn: unknown, args: unknown[]) => unknown>();

/** The interpreter begins every leaf at the same line. With this context, each has a place of its own, as in written code. */
function placedAt(name: string, context: TaskContext): TaskContext {
  const call = callers.getOrInsertComputed(name, () =>
    compileFunction('return fn(...args)', ['fn', 'args'], { filename: name }),
  );
  return new Proxy(context, {
    get:
      (_, key) =>
      (...args) =>
        call(context[key], args),
  });
}

class Attempt {
  readonly #setting: Setting;
  readonly #index: number;
  readonly #run: Run;
  readonly #number: number;
  readonly #context: TaskContext;
  readonly #isAlive: () => boolean;
  /** The latest try of each step, by `name#use`. */
  readonly #tries = new Map<string, Effect>();
  /** Only in the mode `workflow`. */
  readonly #watch: StableValueWatch | undefined;
  #hasStepSeenCancellation = false;

  constructor(setting: Setting, agent: string, index: number, context: TaskContext) {
    this.#setting = setting;
    this.#index = index;
    this.#run = setting.runs[index]!;
    // A handler that reads it from its task is not parked.
    this.#number = workflowOf(context).numbers.attempt;
    this.#context = context;
    if (this.#run.mode === 'workflow') this.#watch = new StableValueWatch(this.#run, context);
    const host = setting.simulation.hostOf(agent);
    const { life } = host;
    this.#isAlive = () => host.isAlive && host.life === life;
  }

  async flow(task: RunningTask): Promise<unknown> {
    const run = this.#run;
    const { root, sharesState, changesAtAttempt, throws, successor } = run.program;
    const isChanged =
      changesAtAttempt !== null && (task.attempt >= changesAtAttempt || run.hasReachedLastSleep);
    if (run.mode !== 'lenient' && this.#number > 1)
      run.replays.push({ input: inputOf(task, this.#context), isChanged });
    run.lastAttempt = Math.max(run.lastAttempt, this.#number);
    this.#log(`starts${isChanged ? ', isChanged' : ''}`);
    if (this.#setting.isPadded) void this.#context.save('padding', PADDING);
    const { ends, facts, saves, result } = new Interpreter(root, {
      ...this.#host(''),
      sharesState,
      isChanged,
    });
    let failure: unknown;
    const outcome = await result.catch((error: unknown) => nameOf((failure = error)));
    this.#log(`ends with ${JSON.stringify(outcome)}`);
    // The step's failure is not stored, so the next attempt runs the step again.
    if (outcome === 'Outage') throw Object.assign(new RetryLater({ afterMs: 500 }), { cause: failure });
    run.finishes.set(this.#number, { ends: [...ends], allEnds: ends, facts, saves, isChanged, outcome });
    if (failure !== undefined && throws) throw new DoNotRetry(THROWN + String(outcome), { cause: failure });
    if (failure !== undefined || successor === null) return outcome;
    const continuation = this.#context.continueAsNew({ run: this.#index + 1, outcome });
    if (this.#hasStepSeenCancellation && !ends.some((end) => end.endsWith('!Cancelled')))
      run.differ('cancellation lost', 'continueAsNew did not throw Cancelled');
    return continuation;
  }

  async child(child: Child): Promise<unknown> {
    const { step, sleep } = this.#context;
    const { name, levels, state } = child;
    const holder = `${name} at level ${levels}`;
    const acquire = async () => {
      await this.#pause(0);
      this.#run.holders.add(holder);
      this.#run.log(`${holder} acquires`);
    };
    const release = async () => {
      await this.#pause(700);
      this.#run.holders.delete(holder);
      this.#run.log(`${holder} has released`);
    };
    if (levels > 0) await step('acquire', acquire);
    try {
      if (levels < 2) await sleep('work', child.ms);
      else
        await this.#call({
          kind: 'call',
          name,
          ms: child.ms,
          fails: false,
          levels: levels - 1,
          run: child.run,
          state,
        });
    } finally {
      if (levels > 0) await step('release', release, { cancellable: false });
    }
    if (child.fails) throw new DoNotRetry('on purpose');
    return this.#watch === undefined ? state : exactValueOf(state);
  }

  #host(prefix: string): Pick<Host, 'begin' | 'save' | 'onEnd'> {
    return {
      begin: (leaf, beginning) => this.#begin(leaf, beginning, prefix),
      save: this.#context.save,
      onEnd: ({ name, atMostOnce }, use, text) => {
        const id = `${prefix}${name}#${use}`;
        this.#log(`gets ${id}${text}`);
        // Without faults, only a refusal ends an attempt during a step.
        const mayBeCutOff = this.#setting.hasFaults || this.#run.refusals.length > 0;
        if (text === '!Interrupted' && !(atMostOnce && mayBeCutOff))
          this.#run.differ('needless interruption', id);
        const effect = this.#tries.get(id);
        if (effect === undefined || !text.startsWith('=')) return;
        effect.isStored = true;
        this.#watch?.stored(id);
      },
    };
  }

  #begin(leaf: Leaf, beginning: Beginning, prefix: string): Promise<unknown> {
    const { name } = leaf;
    const context = placedAt(name, this.#context);
    const { state, facts, signal } = beginning;
    const request = (): Payload => {
      const effect = `${name} ${state}`;
      this.#run.requests.set(effect, facts);
      return { run: this.#index, effect };
    };
    this.#log(`begins ${prefix}${name}`);
    if (prefix === '') this.#watch?.begins(`${name}#${beginning.use}`);
    this.#run.hasReachedLastSleep ||= name === LAST_SLEEP;
    switch (leaf.kind) {
      case 'timer':
        return this.#pause(leaf.ms);
      case 'sleep':
        return context.sleep(name, leaf.ms, { signal });
      case 'receive':
        return context
          .receive<{ n: number }>(name, { type: leaf.type, timeoutMs: leaf.timeoutMs, signal })
          .then((message) => message?.n);
      case 'call':
        return this.#call({ ...leaf, ...request(), state }, signal);
      case 'start':
        return context.start(name, { type: 'started', payload: request(), maxRetries: 50 }).then(() => null);
      case 'send':
        return context.send(
          name,
          { type: 'recipient', name: 'only', orStart: 0, startOptions: { maxRetries: 50 } },
          request(),
        );
      case 'step':
        return this.#step(leaf, beginning, prefix);
    }
  }

  #step(step: Step, beginning: Beginning, prefix: string): Promise<unknown> {
    const { hasFaults } = this.#setting;
    const attempt = (info: StepInfo) => this.#try(step, beginning, prefix, info);
    const options = {
      ...(step.atMostOnce === true ? { atMostOnce: true } : { retries: step.retries }),
      signal: step.onAbort && beginning.signal,
      backoff: { firstMs: hasFaults ? 2_000 : 1 },
      cancellable: !step.isCleanup,
      errors: step.errorClass === 'listed' ? [Declined] : undefined,
    };
    const context = placedAt(step.name, this.#context);
    if (this.#watch === undefined) return context.step(step.name, attempt, options);
    const own = leftToType(step, options, { isInner: prefix !== '' });
    return context
      .step(step.name, (info) => attempt(info).then(exactValueOf), own)
      .then((value) => stateIn(this.#run, value));
  }

  async #call(payload: Child, signal?: AbortSignal): Promise<unknown> {
    const { name, levels } = payload;
    const type = levels > 0 ? 'child-with-cleanup' : 'child';
    const context = placedAt(name, this.#context);
    try {
      if (this.#watch === undefined)
        return await context.call(name, { type, payload, maxRetries: 50 }, { signal });
      const child = defineWorkflow(type).task(payload, { maxRetries: 50 });
      return stateIn(this.#run, await context.call(name, child, { signal }));
    } catch (error) {
      const holder = `${name} at level ${levels}`;
      if (nameOf(error) === 'Cancelled' && signal?.aborted !== true && this.#run.holders.has(holder))
        this.#run.differ('parent cleans up before its child', `${holder} has not released its resource`);
      throw error;
    }
  }

  async #try(
    step: Step,
    { use, state, facts, signal }: Beginning,
    prefix: string,
    info: StepInfo,
  ): Promise<string> {
    const run = this.#run;
    if (!this.#isAlive()) await this.#pause(0);
    this.#checkKey(prefix + step.name, info.key);
    if (step.hasOutage === true && !run.hasHadOutage) {
      run.hasHadOutage = true;
      await this.#pause(step.ms);
      throw new Outage('503');
    }
    const id = `${prefix}${step.name}#${use}`;
    if (step.atMostOnce === true && run.effects.some(({ text }) => text.startsWith(`${id}.`)))
      run.differ('begun twice', id);
    if (step.onAbort !== undefined && signal.aborted) run.differ('try after abort', id);
    const isFailing = fails(step, use, info.attempt);
    const effect = {
      text: `${id}.${info.attempt} ${state}`,
      facts,
      isInner: prefix !== '',
      fails: isFailing,
      isStored: false,
    };
    this.#tries.set(id, effect);
    run.happen(effect);
    if (step.body !== undefined) {
      const inner = this.#innerSteps(step.body, { prefix: `${step.name}/`, facts });
      await Promise.allSettled([inner.result]);
      if (!isFailing || step.failsEarly !== true) await inner.allBranches();
    }
    await (step.onAbort === 'throws' ? this.#pauseUntilAbort(step.ms, signal, info) : this.#pause(step.ms));
    if (step.onAbort !== undefined && signal.aborted && !info.signal.aborted)
      run.differ('try not aborted', id);
    this.#hasStepSeenCancellation ||= info.signal.aborted && nameOf(info.signal.reason) === 'Cancelled';
    if (isFailing) throw errorOf(step);
    return state;
  }

  /** The reference does not look inside a step, so each inner end is checked here: it must be that of a try within this outer step. */
  #innerSteps(body: Node, outer: NonNullable<Host['outer']>): Interpreter {
    const host = this.#host(outer.prefix);
    const onEnd: Host['onEnd'] = (leaf, use, text) => {
      host.onEnd?.(leaf, use, text);
      const id = `${outer.prefix}${leaf.name}#${use}`;
      const explains = (effect: Effect) =>
        effect.text.startsWith(`${id}.`) &&
        text === (effect.fails ? `!${nameOf(errorOf(leaf as Step))}` : `="${effect.text.split(' ')[1]}"`);
      if (text !== '!Interrupted' && !this.#run.effects.some(explains))
        this.#run.differ('impossible inner end', `no try gave ${id}${text}`);
    };
    return new Interpreter(body, { ...host, onEnd, outer, sharesState: false, isChanged: false });
  }

  #checkKey(step: string, key: string): void {
    for (const [other, otherKey] of this.#run.keys)
      if ((other === step) !== (otherKey === key))
        this.#run.differ('wrong key', `${step} has ${key}, and ${other} had ${otherKey}`);
    this.#run.keys.set(step, key);
  }

  /** A simulated crash cannot stop a handler's code, so this never resolves after one. */
  async #pause(ms: number): Promise<void> {
    if (ms > 0) await this.#setting.simulation.sleep(ms);
    if (!this.#isAlive()) await new Promise(() => undefined);
  }

  /** It throws an error of its own, as some clients do. Like the other steps, it ignores a cancellation. */
  #pauseUntilAbort(ms: number, signal: AbortSignal, info: StepInfo): Promise<void> {
    return new Promise((resolve, reject) => {
      info.signal.addEventListener(
        'abort',
        () => signal.aborted && reject(new Error('the socket was closed')),
      );
      void this.#pause(ms).then(resolve);
    });
  }

  #log(text: string): void {
    this.#run.log(`attempt ${this.#number} ${text}`);
  }
}
