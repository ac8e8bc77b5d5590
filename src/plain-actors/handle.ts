/** What `fleet.actor` returns. */
import { historyOf } from '../sdk/fleet/history.ts';
import type { FleetSession } from '../sdk/fleet/session.ts';
import { waitChecks } from '../sdk/requests/wait-limit.ts';
import type { NamedTaskHandle } from '../sdk/tasks/named.ts';
import type { SendOptions, TaskRequestOptions } from '../sdk/tasks/task.ts';
import { checkNames } from '../wire/validation/unknown-name.ts';
import { methodNamed, type ActorCode } from './code.ts';
import { followState, readState } from './state-reads.ts';
import type { ActorHandle } from './types.ts';
import { reminderNames } from '../sdk/tasks/reminders.ts';
import { messageOfCall } from '../wire/messages/calls.ts';

/** The handle of an actor whose methods are not known to the compiler. */
export type UntypedHandle = ActorHandle<
  object,
  Readonly<Record<string, (context: never, argument: unknown) => unknown>>
>;

/** Only the agent validates the argument. An asynchronous schema here would let a later call overtake an earlier one. */
export function callMessage(code: ActorCode, type: string, argument: unknown): object {
  methodNamed(code, type);
  return messageOfCall(type, argument);
}

export function handleOf(code: ActorCode, named: NamedTaskHandle, session: FleetSession): UntypedHandle {
  const { type, name } = named;
  return {
    type,
    name,
    call: async (method: string, argument?: unknown, options: TaskRequestOptions = {}) => {
      checkNames<TaskRequestOptions>(options, { idempotencyKey: true, ...waitChecks });
      return (await named.request(callMessage(code, method, argument), options)) as never;
    },
    send: async (method: string, argument?: unknown, options: SendOptions = {}) => {
      checkNames<SendOptions>(options, { idempotencyKey: true, ...reminderNames });
      return await named.send(callMessage(code, method, argument), options);
    },
    cancelReminder: (reminder) => named.cancelReminder(reminder),
    state: () => session.wait(readState({ code, session, type, name })),
    subscribe: (listener, onError) => followState({ code, session, type, name }, listener, onError),
    history: (options = {}) => historyOf(session, named, options),
    current: () => named.current(),
    output: (options) => named.output(options),
  };
}
