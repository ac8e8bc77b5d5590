/** The rules and the journal of one attempt, which its steps and its type share. */
import { invalidField } from '../../domain/base/errors.ts';
import { contextKey } from '../../lib/context-key.ts';
import { markDivergence } from '../../runtime/agent/attempts/divergence.ts';
import type { AttemptAccess, AttemptContext } from '../../runtime/agent/attempts/handler-context.ts';
import { finalIfLasting } from '../../runtime/agent/attempts/lasting-refusals.ts';
import type { RunningTask } from '../../runtime/agent/attempts/running-task.ts';
import { workflowOf } from '../../runtime/agent/workflows/workflow-attempt.ts';
import { FILLED_RECORD, KeptDefaults } from '../../values/kept-defaults.ts';
import { isUnwrapped, type Binding } from '../definition/binding.ts';
import { accessOf, type KeptValues, type StepsAccess } from '../definition/context.ts';
import type { Definition, StepRules } from '../definition/definition.ts';
import { USE_WORKFLOW } from '../definition/options.ts';
import { refuseCode } from '../definition/run-attempt.ts';
import type { Handler, TaskContext } from '../tasks/handler.ts';
import { Journal } from './journal/journal.ts';
import { Parking } from './journal/parking.ts';
import { callAsRoot } from './journal/places.ts';
import { canFindPlainWork } from './journal/plain-work.ts';
import type { ReplayMode } from './journal/replay-rule.ts';
import { keptValuesOf } from './journal/value-mode.ts';
import { keyIdOf } from './key-scope.ts';
import type { ModeFor } from './replay-modes.ts';
import type { StepName } from './steps.ts';
import { typeWarnings } from './warnings/typed-handler.ts';
import { JournalAdapter } from './library/adapter.ts';
import { Undos } from './undo/undos.ts';

/** One for each listed handler. */
export interface SharedByAttempts {
  readonly binding: Binding;
  readonly handler: Handler;
  /** They apply until a type's handler gives its own. */
  readonly firstRules: StepRules;
  readonly modeFor: ModeFor;
  readonly isReplayed: (attempt: number) => boolean;
}

/**
 * A class, because V8 would come to allocate an object literal in the old generation. Dead there, it would keep all of its attempt from
 * being collected young, which doubles an agent's time in garbage collection.
 */
export class AttemptSteps implements StepsAccess {
  readonly listed: Binding;
  readonly warnings = typeWarnings;
  runSource: StepsAccess['runSource'];
  rules: StepRules;
  /** The type with whose exact values the attempt passes on its own. */
  exactType: StepRules | undefined;
  readonly #task: RunningTask;
  /** The handler could change that of its task. */
  readonly #id: string;
  readonly #context: AttemptContext;
  readonly #shared: SharedByAttempts;
  #journal: Journal | undefined;
  #adapter: JournalAdapter | undefined;
  #mode: ReplayMode | undefined;
  #keyId: string | undefined;

  constructor(task: RunningTask, context: AttemptContext, shared: SharedByAttempts) {
    this.listed = shared.binding;
    this.rules = shared.firstRules;
    this.#task = task;
    this.#id = task.id;
    this.#context = context;
    this.#shared = shared;
    this.#runtime.steps = this;
  }

  get #runtime(): AttemptAccess {
    return accessOf(this.#context) as AttemptAccess;
  }

  keyId(): string {
    return (this.#keyId ??= keyIdOf(this.#id, workflowOf(this.#context).keySeed));
  }

  journal(): Journal {
    return this.#openJournal();
  }

  undosFor(journal: Journal): Undos {
    return new Undos(journal);
  }

  libraryJournal(): JournalAdapter {
    return (this.#adapter ??= new JournalAdapter(this.#openJournal()));
  }

  follow(rules: StepRules, handed: object): void {
    this.#passOnAs(rules);
    this.rules = rules;
    this.#mode = this.#modeOf(rules, handed);
    this.#journal?.changeMode(this.#mode);
  }

  followPlain<Context extends object>(plain: Definition, handed: Context): Context {
    const { firstRules } = this.#shared;
    // A workflow may use a plain task's handler as a function, and a wrapper keeps its own steps.
    if (this.rules === firstRules) this.#passOnAs(plain);
    if (this.#task.isDaemon === true) return handed;
    return refuseSteps(plain === firstRules ? handed : copyOf(handed), this.#task.type);
  }

  hasBegun(name: string): boolean {
    return this.#openJournal().names.usesOf(name) > 0;
  }

  keptValues(rules: StepRules): KeptValues | undefined {
    return keptValuesOf(workflowOf(this.#context), rules, this.#journal?.names.used ?? []);
  }

  payloadDefaults({ temporal }: StepRules): KeptDefaults {
    const runtime = this.#runtime;
    // A plain task with constant defaults needs no attempt of a workflow.
    return new KeptDefaults({
      temporal,
      stored: () => runtime.existingWorkflow()?.saved.get(FILLED_RECORD)?.value,
      attempt: { now: () => runtime.recentTime(), warn: (text) => runtime.workflow().warn(text) },
    });
  }

  diverge(error: Error): Promise<never> {
    const attempt = workflowOf(this.#context);
    attempt.isStrict = true;
    return attempt.fail(markDivergence(error, { expected: null, instead: null }));
  }

  refuse(field: string, message: string): Promise<never> {
    return workflowOf(this.#context).fail(finalIfLasting(invalidField(field, message)));
  }

  runWorkflow(run: Handler, task: RunningTask, handed: TaskContext): unknown {
    const { listed, rules } = this;
    // A wrapper expects to be called in each attempt.
    const isOwn = isUnwrapped(listed) && rules === listed.definition && this.#journal === undefined;
    const mayPark = isOwn && rules.replay === 'strict' && this.#runtime.existingWorkflow()?.mayPark === true;
    if (!mayPark || workflowOf(this.#context).cancellation !== null || !canFindPlainWork())
      return runAsRoot(run, task, handed);
    const journal = this.#openJournal();
    journal.lifecycle.parking = new Parking(journal, journal.scopes, this.#shared.isReplayed);
    return journal.lifecycle.parking.run(run, task, handed);
  }

  #openJournal(): Journal {
    return (this.#journal ??= new Journal(
      workflowOf(this.#context),
      this,
      this.#shared.handler,
      (this.#mode ??= this.#modeOf(this.rules, this.#context)),
    ));
  }

  #modeOf(rules: StepRules, handed: object): ReplayMode {
    const isStrict = rules.replay === 'strict';
    if (isStrict || this.#journal !== undefined) workflowOf(this.#context).isStrict = isStrict;
    return this.#shared.modeFor(rules, handed);
  }

  #passOnAs(rules: StepRules): void {
    if (rules.values === 'exact') this.#runtime.writeResultAs((this.exactType = rules));
  }
}

/** Call it right around the user's function. A promise that has a second listener would hide the root from the stacks above it. */
export function runAsRoot(handler: Handler, task: RunningTask, context: TaskContext): unknown {
  const isCancelled = (accessOf(context).existingWorkflow?.()?.cancellation ?? null) !== null;
  return isCancelled ? callAsRoot(() => handler(task, context)) : handler(task, context);
}

/** Changes the context in place. A refusal ends the attempt, so that no `catch` takes it for the failure of a step. */
function refuseSteps<Context extends object>(context: Context, type: string): Context {
  const steps = context as Record<StepName, unknown>;
  const refuse = (): unknown => refuseCode(context, `tasks.${type}`, `uses a step or wait: ${USE_WORKFLOW}`);
  steps.step = steps.sleep = steps.call = steps.ask = steps.receive = steps.accept = refuse;
  steps.request = steps.start = steps.send = steps.outcome = steps.cancel = steps.cancelReminder = refuse;
  steps.sendMany = steps.commit = steps.undoAll = refuse;
  return context;
}

/** It reads no getter, and its members can be replaced even if those of the context cannot. */
function copyOf<Context extends object>(context: Context): Context {
  const members = Object.entries(Object.getOwnPropertyDescriptors(context)).map(
    ([name, member]) => [name, 'value' in member ? { ...member, writable: true } : member] as const,
  );
  const copy = Object.create(context, Object.fromEntries(members)) as Context;
  return Object.defineProperty(copy, contextKey, { value: accessOf(context), enumerable: true });
}
