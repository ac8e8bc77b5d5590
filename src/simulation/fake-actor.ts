/** A plain actor in memory, for unit tests of its methods without a fleet. */
import { invalidField, ConclaveError } from '../domain/base/errors.ts';
import {
  actorCodeOf,
  boundMethod,
  callFields,
  sentResult,
  stateIn,
  storedStateOf,
  type ActorCode,
  type SentCall,
  codecOwnerOf,
} from '../plain-actors/code.ts';
import type { ActorHandler } from '../plain-actors/declaration-types.ts';
import { eventIdOf } from '../lib/event-ids.ts';
import type { ActorListener } from '../lib/listening.ts';
import { CallEvents, eventIn } from '../plain-actors/call-events.ts';
import { checkListening } from '../plain-actors/listen.ts';
import { callerText } from '../wire/messages/callers.ts';
import { callMessage } from '../plain-actors/handle.ts';
import { methodContextOf } from '../plain-actors/method-context.ts';
import type { ActorHandle, ActorType } from '../plain-actors/types.ts';
import { StepGuard } from '../plain-actors/step-guard.ts';
import { derivedUuid, fakeStepScopes } from '../sdk/steps/library.ts';
import type { TaskContext } from '../sdk/tasks/handler.ts';
import { contextIn, fakeContext, type FakeContextOptions } from './fakes.ts';
import { remindersFor, type OwnReminder, type ReminderChanges } from '../plain-actors/reminder-changes.ts';
import { arriving, codecFor } from '../values/codec.ts';
import type { Carried } from '../domain/base/carried.ts';
import { followRules } from '../sdk/definition/context.ts';
import type { Submitter } from '../domain/base/submitter.ts';

type FakeCall = ReturnType<typeof callFields> & Pick<SentCall, 'as'>;

/** The actor's name and state, and the members that replace the defaults of `fakeContext`. */
export interface FakeActorOptions<State = unknown> extends FakeContextOptions {
  /** Default `test`. */
  readonly name?: string;
  /** What every call carries. Default none. */
  readonly carried?: Carried | undefined;
  /** Who makes every call. Default none. */
  readonly submitter?: Submitter | undefined;
  /** Default: the initial state. */
  readonly state?: State;
}

export interface FakeActor<State = unknown, Methods = unknown, Event = unknown> extends Pick<
  ActorHandle<State, Methods, Event>,
  'call' | 'state' | 'on'
> {
  /** Returns the delay of each reminder that its methods have set, by name. */
  reminders(): Record<string, number>;
  /** Runs this reminder's call now, and removes it unless it repeats. Throws `NOT_FOUND`. */
  fire(reminder: string): Promise<unknown>;
}

/**
 * Returns an actor that runs in this process. Calls run in order, values are converted as in a fleet, and a throw discards the changes of
 * its call and runs its undos. Steps and waits work as in `fakeContext`. A call ignores all options except `as`. Listeners get the events
 * of a call before it resolves, and the options of `on` are ignored.
 */
export function fakeActor<State, Methods, Event = unknown>(
  type: ActorType<State, Methods, Event> | ActorHandler<State, Methods, Event>,
  { name = 'test', state: first, carried = {}, submitter, ...members }: FakeActorOptions<NoInfer<State>> = {},
): FakeActor<State, Methods, Event> {
  const actor: unknown = (type as Partial<ActorHandler> | undefined)?.actor ?? type;
  const code = actorCodeOf(actor);
  if (code === undefined)
    throw invalidField('type', 'must be what defineActor returns, or the handler of a declared actor');
  // Bad members are refused at once.
  fakeContext(members);
  let stored = storedStateOf(code, first ?? code.state(name));
  let queue: Promise<unknown> = Promise.resolve();
  const pending = new Map<string, OwnReminder>();
  const listeners = new Set<{ readonly listener: ActorListener<Event> }>();
  let [calls, count] = [0, 0];
  const take = async ({ message, eventMarks, as }: FakeCall): Promise<unknown> => {
    const call = (calls += 1);
    const { json: data, marks: exactMarks } = arriving(message);
    const method = await boundMethod(code, { data, marks: eventMarks, exactMarks, as });
    const state = stateIn(code, stored);
    let next: unknown = state;
    const { guard, guarded, run } = guardedSteps(code, state, members);
    const end = (): void => {
      guard.refuseInStep('end');
      next = code.state(name);
    };
    const events = new CallEvents(code);
    const emit = (event: unknown): void => {
      guard.refuseInStep('emit');
      events.add(event, { before: stored, state });
    };
    const changes: ReminderChanges = new Map();
    const reminders = remindersFor(code, changes, () => guard.refuseInStep('reminders'));
    const uuid = members.uuid ?? ((of: string) => derivedUuid({ task: name, freshGeneration: 0, call }, of));
    const scope = {
      reminders,
      state,
      name,
      startVersion: code.version,
      carried,
      submitter,
      end,
      emit,
      uuid,
      now: guarded.now,
      beforeStep: () => guard,
    };
    const result = sentResult(
      code,
      { before: stored, state },
      await run(() => method(methodContextOf(guarded, scope))),
    );
    stored = storedStateOf(code, next);
    for (const [key, reminder] of changes)
      if (reminder === null) pending.delete(key);
      else pending.set(key, reminder);
    if (next !== state) pending.clear();
    for (const text of events.texts) {
      const id = eventIdOf({ series: 1, count: (count += 1) });
      for (const { listener } of [...listeners]) listener(eventIn(code, text) as Event, id);
    }
    return codecFor(codecOwnerOf(code), 'answer').read(arriving(result), 'result');
  };
  const enqueue = (call: FakeCall): Promise<unknown> => {
    const result = queue.then(() => take(call));
    queue = Promise.allSettled([result]);
    return result;
  };
  return {
    call: async (method, ...[argument, options]) => {
      const as = options?.as === undefined ? undefined : callerText(options.as);
      return (await enqueue({ ...callFields(code, callMessage(code, method, argument)), as })) as never;
    },
    on: (listener, options = {}) => {
      checkListening(listener, options);
      const entry = { listener };
      listeners.add(entry);
      return Object.assign(() => void listeners.delete(entry), { started: Promise.resolve() });
    },
    reminders: () => Object.fromEntries(Array.from(pending, ([key, { delayMs }]) => [key, delayMs])),
    fire: async (key) => {
      const reminder = pending.get(key);
      if (reminder === undefined) throw new ConclaveError('NOT_FOUND', `the actor has no reminder ${key}`);
      if (reminder.everyMs === undefined) pending.delete(key);
      else pending.set(key, { ...reminder, delayMs: reminder.everyMs });
      return await enqueue(reminder);
    },
    state: () => Promise.resolve(stateIn(code, stored) as State),
  };
}

/** Taken now, since the fake timers of a test may replace it. */
const nextTick = process.nextTick.bind(process);

interface GuardedSteps {
  readonly guard: StepGuard;
  readonly guarded: TaskContext;
  /** Settles like the method once its steps have begun, or rejects with what the guard has refused. */
  readonly run: (method: () => unknown) => Promise<unknown>;
}

/** Stands in for the journal during one call. As in a fleet, the end of a step reaches the method in a later turn. */
function guardedSteps(code: ActorCode, state: object, members: FakeContextOptions): GuardedSteps {
  const scopes = fakeStepScopes();
  const { context, undos } = contextIn(scopes, members);
  followRules(context, { errors: code.errors, values: code.values, temporal: code.temporal });
  const afterMicrotasks = (run: () => void): void => void Promise.resolve().then(() => nextTick(run));
  const nextTurn = (): Promise<void> => new Promise(afterMicrotasks);
  let isRefused = false;
  let rejectCall: (error: Error) => void;
  const reject = (error: Error): void => {
    isRefused = true;
    rejectCall(error);
  };
  const step = (name: string, ...rest: unknown[]): Promise<unknown> =>
    scopes
      .run(name, () => Reflect.apply(context.step, undefined, [name, ...rest]) as Promise<unknown>)
      .finally(() => (isRefused ? new Promise(() => undefined) : nextTurn()));
  return {
    guard: new StepGuard(code, state, {
      currentStep: () => scopes.currentStep()?.step,
      afterMicrotasks,
      reject,
    }),
    guarded: { ...context, step } as TaskContext,
    run: (method) =>
      undos.runMethod(
        () =>
          new Promise((resolve, fail) => {
            rejectCall = fail;
            Promise.resolve(method()).finally(nextTurn).then(resolve, fail);
          }),
      ),
  };
}
