/** `defineTask` with the defaults that suit a workflow. */
import { checkObject } from '../../wire/validation/unknown-name.ts';
import { withWorkflowDefaults } from '../options/step-defaults.ts';
import { defineTask, type ExactTaskType, type JsonWorkflowType, type TaskTypeOptions } from './task-type.ts';
import type { HasTemporal, TemporalOption, ValuesOption } from '../../values/codec.ts';

/**
 * Defines a type of workflows. It is `defineTask` with other defaults: `replay` is `'strict'`, `values` is `'exact'`, and `steps` is
 * merged over `{ retries: 5, backoff: { firstMs: 4000 } }`. Give it `cleanupMs` if a cancellation must run its `catch` or `finally`, and
 * otherwise `cleanup: false`. Throws `INVALID`.
 *
 * ```ts
 * const order = defineWorkflow('order', { payload: z.object({ cart: z.string() }), errors: { CardDeclined }, cleanup: false });
 * const handler = order.handle(async ({ payload }, { step }) => step('charge', () => charge(payload.cart, `charge-${payload.cart}`)));
 * ```
 */
export function defineWorkflow<
  PayloadInput = unknown,
  Payload = PayloadInput,
  ResultInput = unknown,
  Result = ResultInput,
  MessageInput = unknown,
  Message = MessageInput,
  Answers = unknown,
  Values extends ValuesOption = 'exact',
  Temporal extends TemporalOption = undefined,
>(
  type: string,
  options: TaskTypeOptions<
    PayloadInput,
    Payload,
    ResultInput,
    Result,
    MessageInput,
    Message,
    Answers,
    Values,
    Temporal
  > = {},
): [Values] extends ['json']
  ? JsonWorkflowType<PayloadInput, Payload, ResultInput, Result, MessageInput, Message, Answers>
  : ExactTaskType<
      PayloadInput,
      Payload,
      ResultInput,
      Result,
      MessageInput,
      Message,
      Answers,
      HasTemporal<Temporal>
    > {
  checkObject(options, 'options');
  return defineTask(type, withWorkflowDefaults(options)) as never;
}
