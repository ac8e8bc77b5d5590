/** Makes a task type of an XState machine. */
import { companionTypeOf } from '../wire/companion-types.ts';
import { type HandleOptions, hookOf } from '../sdk/definition/on-failure.ts';
import type { AnyStateMachine, EventFromLogic, InputFrom, OutputFrom } from 'xstate';
import { ACTOR_SUFFIX } from '../domain/base/actor-tasks.ts';
import { invalidField } from '../domain/base/errors.ts';
import { given, isRecord } from '../domain/base/fields.ts';
import { workflowOf } from '../runtime/agent/workflows/workflow-attempt.ts';
import type { FleetSession } from '../sdk/fleet/session.ts';
import type { Handler } from '../sdk/tasks/handler.ts';
import type { NamedHandle } from '../sdk/tasks/named.ts';
import { flag } from '../sdk/options/option-values.ts';
import type { StandardSchema } from '../values/standard-schema.ts';
import type { TaskApproval, TaskOptions, TaskInput, TaskDefaults } from '../sdk/tasks/task.ts';
import { checkNames } from '../wire/validation/unknown-name.ts';
import { actorOptionNames, chartOf, type ActorOptions, type CompiledChart, type Migrate } from './chart.ts';
import { loaderFor } from './check.ts';
import type { InstanceCheckOptions } from '../sdk/fleet/statecharts.ts';
import { checkInstances } from '../sdk/fleet/check-instances.ts';
import { cleanupOf } from './cleanup.ts';
import { tablesOf } from './sources.ts';
import { runInstance } from './driver.ts';
import { shapeOf, withShape } from './shape.ts';
import { checkXState } from './xstate-check.ts';
import { runActorTask } from './actor-task.ts';
import { classesIn, warningOfMinified, type ErrorClasses } from '../values/errors/error-class.ts';
import { instanceOf, type InstanceHandle } from './instance.ts';
import { checkedSnapshot, refusalOfSnapshot } from './start.ts';
import { codecFor, type Marking } from '../values/codec.ts';
import { refusalOfDaemon } from '../sdk/tasks/no-daemon.ts';
import { listItem, type TaskHandler } from '../sdk/definition/binding.ts';
import {
  newDefinition,
  definitionOf,
  type Definition,
  type PayloadFunctions,
} from '../sdk/definition/definition.ts';
import { optionsOf } from '../sdk/definition/options.ts';
import { accessOf } from '../sdk/definition/context.ts';
import { bind, requireApproval } from '../sdk/definition/run-attempt.ts';
import { typeFrom } from '../sdk/definition/task.ts';
import { definitionKey } from '../sdk/definition/keys.ts';
import type { NamingType, TypedTask, TaskType } from '../sdk/definition/types.ts';
import { versionFieldsOf } from '../sdk/definition/typed-tasks.ts';
import {
  indexerOf,
  type IndexedType,
  type IndexFields,
  type IndexFunctions,
} from '../sdk/definition/indexing.ts';
import { indexedSnapshot, type IndexedSnapshot } from './indexed-snapshot.ts';

export interface MachineOptions<Machine extends AnyStateMachine, Input, Event, Output, Fields = IndexFields> {
  /** Up to eight fields by which `where` finds instances. Each function gets the snapshot. Raise `version` when a field changes its meaning. Default none. */
  readonly index?: IndexFunctions<IndexedSnapshot<NoInfer<Machine>>, Fields> | undefined;
  /** Also publishes each transition on a NATS subject that ends in the type and the instance's name. Default false. */
  readonly publish?: boolean | undefined;
  /** Schema of the input, checked on submission and when the machine starts. Default: any value, typed from the machine. */
  readonly input?: StandardSchema<Input, InputFrom<Machine>> | undefined;
  /**
   * Schema of the events from outside. `instance.send` throws if one does not match. An invalid event that arrives in another way is
   * dropped, with a line in the task's log. Default: any object with a `type`, typed from the machine.
   */
  readonly events?: StandardSchema<Event, EventFromLogic<Machine>> | undefined;
  /** Schema of the output. Default: any value, typed from the machine. */
  readonly output?: StandardSchema<unknown, Output> | undefined;
  /** Default options for the tasks of instances, as in `defineTask`. Default none. */
  readonly defaults?: TaskDefaults | ((input: Input) => TaskDefaults) | undefined;
  /**
   * Who must approve each instance before it starts, however it was submitted. A function gets the input, and returns null for an instance
   * that needs no approval. Default none.
   */
  readonly approval?: TaskApproval | PayloadFunctions<InputFrom<Machine>>['approval'] | undefined;
  /** Lets an instance start from a snapshot, as with `fromSnapshot`. Whoever may submit it can then choose any state and context. Default false. */
  readonly acceptSnapshots?: boolean | undefined;
  /**
   * Raise it when stored instances need `migrate`, or must pick up a new event type, `after` or `invoke`. As in `defineTask`, it keeps
   * newer state away from agents with older code. Default 1.
   */
  readonly version?: number | undefined;
  /** Converts an instance that a lower version stored, before it processes its next event. Returns the fields that change. Default none. */
  readonly migrate?: Migrate | undefined;
  /**
   * Options for the tasks of promises, callbacks and observables, by the actor's name in `setup` or the `id` of its `invoke`, in any
   * machine of the tree. By default they have no time limit and no retries, but a promise without `onError` is retried for an hour.
   */
  readonly actors?: Readonly<Record<string, ActorOptions>> | undefined;
  /**
   * Promises, callbacks and observables inherit the instance's `agent` and `requiredCapabilities`, unless `actors` sets one of the two.
   * With false, they run on any agent. Default true.
   */
  readonly inheritPlacement?: boolean | undefined;
  /** The `systemId` of the instance's own machine, as in the options of `createActor`. Default none. */
  readonly systemId?: string | undefined;
  /**
   * The expected errors, such as `{ CardDeclined }`. No promise is retried for them, and they keep their classes when they are stored. Any
   * other stored error regains its class at the first `instanceof` test.
   */
  readonly errors?: ErrorClasses | undefined;
  /** With `cancelEvent`: how long the machine has to reach a final state, at most a year. Default seven days. */
  readonly cleanupMs?: number | undefined;
  /**
   * The event that the machine gets when it is cancelled or expires, or only its type. The `events` schema does not apply to it. Without
   * this option, a cancelled instance ends at once. If it has started a promise, the cancellation then needs `force`.
   */
  readonly cancelEvent?: EventFromLogic<Machine> | EventFromLogic<Machine>['type'] | undefined;
}

/** A task type whose tasks are instances of a machine, as returned by `defineMachine`. */
export interface MachineType<
  Machine extends AnyStateMachine = AnyStateMachine,
  Input = InputFrom<Machine>,
  Event = EventFromLogic<Machine>,
  Output = OutputFrom<Machine>,
  Fields = IndexFields,
>
  extends
    IndexedType<Fields>,
    Omit<TaskType<Input, unknown, unknown, Output>, 'handle'>,
    NamingType<InstanceHandle<Machine, Input, Event, Output>> {
  readonly machine: Machine;
  readonly version: number;
  /** Schema of the events, or null to accept any. */
  readonly events: StandardSchema<Event, unknown> | null;
  /** Builds the handler that runs instances, for the `tasks` option of `joinFleet`. */
  handle(): TaskHandler;
  /** The same with options, such as `onFailure`. */
  // oxlint-disable-next-line typescript/unified-signatures -- Only the first signature lets this type pass for a `TaskType`.
  handle(options: HandleOptions | undefined): TaskHandler;
}

/**
 * Defines a task type that runs an XState 5 machine. A task's payload is the machine's input, its messages are the events, and its result
 * is the output. The state is stored after each batch of events, so any agent with the handler can process the next batch. Throws
 * `INVALID` if the machine refers to an XState actor that it does not define.
 *
 * ```ts
 * const door = defineMachine('door', doorChart);
 * await joinFleet({ id: 'porter', tasks: [door.handle()] });
 * ```
 */
export function defineMachine<
  Machine extends AnyStateMachine,
  Input = InputFrom<Machine>,
  Event = EventFromLogic<Machine>,
  Output = OutputFrom<Machine>,
  Fields extends IndexFields = IndexFields,
>(
  type: string,
  machine: Machine,
  options: MachineOptions<Machine, Input, Event, Output, Fields> = {},
): MachineType<Machine, Input, Event, Output, Fields> {
  checkDefinition(type, machine, options);
  const { input = null, events = null, output = null, version = 1, migrate = null, defaults } = options;
  const { actors = {}, approval } = options;
  const errors = classesIn(options.errors, 'type');
  const actorType = companionTypeOf(type, ACTOR_SUFFIX);
  const cleanup = cleanupOf(tablesOf(machine), options);
  const chart = chartOf(machine, {
    version,
    migrate,
    input,
    events,
    output,
    actorType,
    actors,
    inheritPlacement: options.inheritPlacement,
    acceptSnapshots: options.acceptSnapshots,
    errors,
    cleanup,
    systemId: options.systemId,
  });
  const shape = shapeOf(machine, version);
  const handler: Handler = (task, context) => {
    if (task.isDaemon === true) throw refusalOfDaemon('be a machine');
    const attempt = workflowOf(context);
    attempt.isStrict = true;
    const warning = warningOfMinified(errors);
    if (warning !== null) attempt.warn(warning, { isAboutReplay: true });
    return runInstance(chart, {
      task,
      durable: withShape(attempt, shape),
      indexer:
        options.index &&
        indexerOf(options.index, attempt, (stored) => indexedSnapshot(chart, stored, context.log)),
      publishes: options.publish,
      write: context.write,
      log: context.log,
      approve: (value, isSnapshot) => {
        if (approval === undefined) return undefined;
        // A snapshot without `checksSnapshot` gets this far in any machine.
        if (isSnapshot && typeof approval === 'function') throw refusalOfSnapshot();
        return requireApproval(approval, value, { json: task.payload }, accessOf(context));
      },
    });
  };
  const { digest } = shape;
  const marking: Marking = {
    eventMarks: (event) => codecFor('machine', 'message').marksOf(event, 'event'),
    payloadFields: inputMarksOf,
    checkPayload: (json, task, field) =>
      codecFor('machine', 'payload').receive(
        task.fromSnapshot === true ? null : chart.input,
        { json, marks: task.inputMarks },
        field,
        { errors: chart.errors },
      ),
  };
  const definition = newDefinition('machine', type, {
    version,
    payload: input,
    result: output,
    events,
    options,
    defaults,
    approval,
    errors,
    digest,
    marking,
    machine,
    chart,
    checkInstances: (session: FleetSession, checkOptions: InstanceCheckOptions) =>
      checkInstances(
        session,
        Array.from(chartsFrom(type, chart), ([name, each]) => [name, loaderFor(each)] as const),
        checkOptions,
      ),
    instanceHandle: (handle: NamedHandle, session: FleetSession): object =>
      instanceOf(chart, definition as never, handle, session),
  });
  const actorHandler: Handler = (task, context) => runActorTask(chart, task, context);
  const companions = chart.sources.hasActorTasks
    ? [bind(newDefinition('task', actorType, { version, digest }), actorHandler)]
    : [];
  return typeFrom(definition, (handleOptions?: HandleOptions) =>
    listItem(bind(definition, handler, { hook: hookOf(handleOptions, definition), companions })),
  ) as never;
}

/**
 * Imports an XState actor that has run elsewhere. Pass the value of its `getPersistedSnapshot()`, and submit the returned task. There is
 * no input, so neither the `input` schema nor a function in `defaults` applies. Throws `INVALID` if the definition lacks
 * `acceptSnapshots`, or if the snapshot does not fit the machine. It takes the options of a task. If the snapshot refers to the actor
 * itself, also pass the actor's `id` as `rootId`.
 */
export function fromSnapshot<Machine extends AnyStateMachine, Input, Event, Output>(
  type: MachineType<Machine, Input, Event, Output>,
  snapshot: unknown,
  { rootId, ...options }: TaskOptions & { readonly rootId?: string | undefined } = {},
): TypedTask<Output> {
  const definition = machineDefinitionOf(type);
  if (definition === undefined) throw invalidField('type', 'must be what defineMachine returns');
  const { chart, defaults } = definition;
  if (chart.acceptSnapshots !== true) throw refusalOfSnapshot();
  const payload = checkedSnapshot(chart, snapshot, rootId);
  return {
    ...versionFieldsOf(type),
    ...(typeof defaults === 'object' && defaults),
    ...given(options),
    ...inputMarksOf(payload),
    type: type.type,
    payload,
    fromSnapshot: true,
    [definitionKey]: type,
  };
}

function inputMarksOf(payload: unknown): Pick<TaskInput, 'inputMarks'> {
  return given({ inputMarks: codecFor('machine', 'payload').marksOf(payload, 'payload') });
}

type MachineDefinition = Definition & { readonly chart: CompiledChart };

function machineDefinitionOf(type: unknown): MachineDefinition | undefined {
  const definition = definitionOf(type);
  return definition?.kind === 'machine' ? (definition as MachineDefinition) : undefined;
}

/** By task type: this chart, and those of the machines that it runs as tasks, at any depth. */
function chartsFrom(type: string, chart: CompiledChart): Map<string, CompiledChart> {
  const found = new Map([[type, chart]]);
  for (const { sources } of found.values())
    for (const each of sources.taskTypes) {
      const child = machineDefinitionOf(each)?.chart;
      if (child !== undefined && !found.has(each.type)) found.set(each.type, child);
    }
  return found;
}

function checkDefinition(type: string, machine: unknown, options: unknown): void {
  if (!isRecord(machine) || !isRecord(machine['root']) || typeof machine['restoreSnapshot'] !== 'function')
    throw invalidField('machine', 'must be what createMachine of XState 5 returns');
  checkXState(machine as unknown as AnyStateMachine);
  type Options = MachineOptions<AnyStateMachine, unknown, unknown, unknown>;
  const { actors = {} } = optionsOf<'machine', Options>('machine', type, options as Options);
  const known = { ...Object.fromEntries(actorOptionNames.map((name) => [name, true])), cancellable: flag };
  for (const [name, each] of Object.entries(actors)) checkNames(each, known, `actors.${name}`);
}
