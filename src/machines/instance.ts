/** What `fleet.named` returns for a machine. */
import type {
  AnyStateMachine,
  AnyStateNode,
  ContextFrom,
  EventFromLogic,
  SnapshotFrom,
  StateValue,
} from 'xstate';
import { invalidField } from '../domain/base/errors.ts';
import { isRecord } from '../domain/base/fields.ts';
import type { FleetSession } from '../sdk/fleet/session.ts';
import type { NamedHandle, NamedSendOptions } from '../sdk/tasks/named.ts';
import { duration } from '../sdk/options/option-values.ts';
import { asSent } from '../sdk/tasks/standard-schema.ts';
import type { Receipt } from '../sdk/tasks/task.ts';
import { checkNames, unknownText } from '../wire/validation/unknown-name.ts';
import type { TaskView } from '../wire/views/views.ts';
import type { DurableChart } from './chart.ts';
import { checkedEvent, checkType } from './events.ts';
import { storedIn, untilInState } from './state-watch.ts';
import { MACHINE, statePaths, type StoredMachine } from './stored.ts';

type ValueOf<Machine extends AnyStateMachine> =
  SnapshotFrom<Machine> extends { value: infer Value } ? Value : never;
type PathsIn<Value> = Value extends string
  ? Value
  : { [Key in keyof Value & string]: Key | `${Key}.${PathsIn<NonNullable<Value[Key]>>}` }[keyof Value &
      string];
type PartsOf<Value> = Value extends string
  ? Value
  : (keyof Value & string) | { readonly [Key in keyof Value]?: PartsOf<NonNullable<Value[Key]>> };

/** A state of the machine, as a dotted path like `open.urgent`, or as a state value like `{ open: 'urgent' }`. */
export type StateOf<Machine extends AnyStateMachine> =
  string extends ValueOf<Machine> ? StateValue : PathsIn<ValueOf<Machine>> | PartsOf<ValueOf<Machine>>;

/** An instance as the ledger has it. */
export interface InstanceSnapshot<Machine extends AnyStateMachine = AnyStateMachine> {
  /** The state value, as in XState. */
  readonly value: ValueOf<Machine>;
  /** The context, as plain data. */
  readonly context: ContextFrom<Machine>;
  /** Id of the instance's task. */
  readonly id: string;
  /** Status of that task: `suspended` while it waits, and `completed` in a final state. */
  readonly status: TaskView['status'];
  /** The `version` of the code that stored it. */
  readonly version: number;
  /** The pending timers, each with its ledger time. */
  readonly timers: readonly { readonly label: string; readonly at: number }[];
  /** How many stored messages it has not taken yet. */
  readonly unread: number;
}

export interface WaitForOptions {
  /** How long to wait before throwing `TIMEOUT`. Default: no limit. */
  readonly timeoutMs?: number | undefined;
  /** Ends the wait, which then throws the signal's reason. Default none. */
  readonly signal?: AbortSignal | undefined;
}

/** A handle for the instance with a name. It also has the methods of any named handle, such as `result` and `cancel`. */
export interface MachineInstance<
  Machine extends AnyStateMachine = AnyStateMachine,
  Input = unknown,
  Event = EventFromLogic<Machine>,
  Output = unknown,
> extends Omit<NamedHandle<Input, Output>, 'send'> {
  /**
   * Sends an event, and resolves when it is stored, which is before the machine takes it. With `orStart`, it starts the instance with
   * that input if there is none. Throws `INVALID` if the event does not match the `events` schema or its type starts with `xstate.`,
   * and what `send` of any named handle throws.
   */
  send(event: Event, options?: NamedSendOptions<Input>): Promise<Receipt>;
  /** Returns the stored state. If the instance has none yet, it waits for the first. Throws `NOT_FOUND`, or like `waitFor`. */
  snapshot(): Promise<InstanceSnapshot<Machine>>;
  /**
   * Resolves when the stored state is this one or lies inside it. A state that the machine enters and leaves between two stores is not
   * seen. Throws `ALREADY_ENDED` if the instance completes, fails or is cancelled in another state, `NOT_FOUND` if there is no
   * instance, and `INVALID` if the machine has no such state.
   */
  waitFor(state: StateOf<Machine>, options?: WaitForOptions): Promise<void>;
}

/** Less than it takes to assign an instance and store its next state. */
const JUST_SENT_MS = 1;

export function instanceOf(chart: DurableChart, handle: NamedHandle, session: FleetSession): MachineInstance {
  const { type, name } = handle;
  const { root } = chart.machine;
  const mayBeDone = (states: readonly string[]): boolean =>
    states.every((path) => {
      const node = chart.paths.get(path);
      // A state of newer code may be final too.
      return (
        node === undefined || (node.type === 'final' && (node.parent === root || root.type === 'parallel'))
      );
    });
  const read = () => session.caller.call('workflow', { type, name, value: MACHINE });
  let sent: { readonly id: string; readonly at: number } | null = null;
  const send: NamedHandle['send'] = async (event, options) => {
    const receipt = await handle.send(event, options);
    sent = { id: receipt.id, at: session.clock.now() };
    return receipt;
  };
  return {
    ...handle,
    send: async (event, options) => {
      checkType(event);
      if (chart.events === null) return send(event, options);
      // A copy, because the caller may change the event while an asynchronous schema checks it.
      const copy = asSent(event, 'event');
      await session.wait(checkedEvent(chart, copy));
      return send(copy, options);
    },
    snapshot: async () => {
      let view = await read();
      let stored: StoredMachine | undefined;
      while ((stored = storedIn(view)) === undefined) {
        await untilInState(session, { type, name, paths: [], mayBeDone });
        view = await read();
      }
      const { value, context } = stored.snapshot;
      const timers = stored.timers.map(({ label, at }) => ({ label, at }));
      return {
        value,
        context,
        id: view.id,
        status: view.status,
        version: stored.version,
        timers,
        unread: view.totals.messages,
      };
    },
    waitFor: async (state, options = {}) => {
      checkNames<WaitForOptions>(options, {
        timeoutMs: duration,
        signal: (value: unknown) => (isRecord(value) && 'aborted' in value ? null : 'must be an AbortSignal'),
      });
      const sentTo = sent !== null && session.clock.now() - sent.at < JUST_SENT_MS ? sent.id : undefined;
      sent = null;
      const paths = pathsOf(chart.paths, state);
      await untilInState(session, { ...options, type, name, paths, mayBeDone, sentTo });
    },
  };
}

/** A misspelt state would wait for ever. */
function pathsOf(known: ReadonlyMap<string, AnyStateNode>, state: unknown): string[] {
  const isValue = (value: unknown): boolean =>
    typeof value === 'string' || (isRecord(value) && Object.values(value).every(isValue));
  if (!isValue(state))
    throw invalidField('state', "must be a state, such as 'open.urgent' or { open: 'urgent' }");
  const paths = statePaths(state as StateValue);
  const unknown = paths.find((path) => !known.has(path));
  if (unknown !== undefined)
    throw invalidField('state', `${unknown} ${unknownText(unknown, [...known.keys()])}`);
  return paths;
}
