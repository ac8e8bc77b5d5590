/** `defineTask` with the defaults that suit a workflow. */
import { given } from '../../domain/base/fields.ts';
import { checkObject } from '../../wire/validation/unknown-name.ts';
import { checkStepDefaults, mergedDefaults, workflowStepDefaults } from '../options/step-defaults.ts';
import type { StepDefaults } from '../steps/steps.ts';
import { defineTask, type ExactTaskType, type TaskType, type TaskTypeOptions } from './task-type.ts';
import type { HasTemporal, TemporalOption, ValuesOption } from '../../values/codec.ts';

/**
 * Defines a type of workflows. It is `defineTask` with other defaults: `replay` is `'strict'`, `values` is `'exact'`, and `steps` is
 * merged over `{ retries: 5, backoff: { firstMs: 4000 } }`. Throws `INVALID`.
 *
 * ```ts
 * const order = defineWorkflow('order', { payload: z.object({ cart: z.string() }), errors: { CardDeclined } });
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
  ? TaskType<PayloadInput, Payload, ResultInput, Result, MessageInput, Message, Answers>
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
  const { steps = {} }: { readonly steps?: StepDefaults | undefined } = options;
  checkStepDefaults(steps);
  return defineTask(type, {
    replay: 'strict',
    values: 'exact',
    ...given(options),
    steps: mergedDefaults(workflowStepDefaults, steps),
  }) as never;
}
