/** What `fleet.actor` returns. */
import { historyOf } from '../sdk/fleet/history.ts';
import type { FleetSession } from '../sdk/fleet/session.ts';
import { waitChecks } from '../sdk/requests/wait-limit.ts';
import type { NamedTaskHandle } from '../sdk/tasks/named.ts';
import type { SendOptions, TaskRequestOptions } from '../sdk/tasks/task.ts';
import { checkNames } from '../wire/validation/unknown-name.ts';
import { methodNamed, type ActorCode } from './code.ts';
import { followState, readState } from './state-reads.ts';
import { listen } from './listen.ts';
import type { ActorHandle, CallerOption } from './types.ts';
import { callerText } from '../wire/messages/callers.ts';
import { reminderNames } from '../sdk/tasks/reminders.ts';
import { messageOfCall } from '../wire/messages/calls.ts';
import { requestByName, sendByName } from '../sdk/fleet/named.ts';
import { sendMessage } from '../sdk/fleet/tasks.ts';
import type { TaskType } from '../sdk/definition/types.ts';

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

export function handleOf(
  definition: TaskType,
  code: ActorCode,
  named: NamedTaskHandle,
  session: FleetSession,
): UntypedHandle {
  const { type, name } = named;
  const callOf = (method: string, argument: unknown, as: CallerOption['as']) => ({
    type,
    name,
    message: callMessage(code, method, argument),
    ...(as !== undefined && { as: callerText(as) }),
  });
  return {
    type,
    name,
    call: async (method: string, argument?: unknown, options: TaskRequestOptions & CallerOption = {}) => {
      checkNames<typeof options>(options, { idempotencyKey: true, as: true, ...waitChecks });
      const { as, ...others } = options;
      return await requestByName(session, definition, callOf(method, argument, as), others);
    },
    send: async (method: string, argument?: unknown, options: SendOptions & CallerOption = {}) => {
      checkNames<typeof options>(options, { idempotencyKey: true, as: true, ...reminderNames });
      const { as, ...others } = options;
      return await sendByName(session, definition, callOf(method, argument, as), others, (outbound) =>
        sendMessage(session, outbound, definition),
      );
    },
    cancelReminder: (reminder) => named.cancelReminder(reminder),
    state: () => session.wait(readState({ code, session, type, name })),
    subscribe: (listener, onError) => followState({ code, session, type, name }, listener, onError),
    on: (listener, options = {}) => listen({ code, session, type, name }, listener, options),
    history: (options = {}) => historyOf(session, named, options),
    current: () => named.current(),
    output: (options) => named.output(options),
  };
}
