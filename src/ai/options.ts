/** The options of `durable`, and their checks. */
import { invalidField } from '../domain/base/errors.ts';
import { isRecord } from '../domain/base/fields.ts';
import { checkedOptions, checkedStepOptions } from '../sdk/steps/library.ts';
import type { StepOptions } from '../sdk/steps/steps.ts';
import { Chat, type ChatSession } from './chat.ts';
import { CALL_NAME_LENGTH_MAX } from './history/call-names.ts';

export interface DurableOptions {
  /** The prefix of its step names, of up to 80 characters. If a task uses it again, a number is appended. Default `ai`. */
  readonly name?: string | undefined;
  /** A `chatSession`, whose pages get the answer as it arrives, with its tool calls and approvals. Default none. */
  readonly chat?: ChatSession | undefined;
  /**
   * What to do if a model's stream ends without a finish reason, as when a proxy cuts it off. With true, the call is always retried. With
   * false, the text is accepted. By default the call is retried, and a second such stream is accepted if the model has never sent a finish
   * reason.
   */
  readonly wholeAnswers?: boolean | undefined;
  /**
   * Applies to tools that the provider runs and that need approval. With true, a chat's answer waits until the page or `approve` has
   * decided. With false, the call returns the approval request to the handler. Default true.
   */
  readonly hostedApprovals?: boolean | undefined;
  /** False keeps the model's reasoning from the chat's pages. Default true. */
  readonly sendReasoning?: boolean | undefined;
  /** False keeps the model's sources from the chat's pages. Default true. */
  readonly sendSources?: boolean | undefined;
  /** Which tool results the chat's pages get: all, none, or those of the listed tools. Pages see null for the others. Default true. */
  readonly sendToolResults?: boolean | readonly string[] | undefined;
  /**
   * Called with each piece of text that the model streams. It runs inside the step, so a replay does not call it. To stream the text to the
   * task's output, pass the context's `write`. Default none.
   */
  readonly onText?: ((text: string) => void) | undefined;
  /**
   * Waits for the approval of a tool call, for example with `ask`. By default, the request `{ type, toolName, toolCallId, input }` is
   * written to the output and saved. The handler then waits for the message `{ type, approved, reason }` with the same `type`.
   */
  readonly approve?: ((request: ApprovalRequest) => PromiseLike<Approval>) | undefined;
  /** By the name of a tool: `retries`, `backoff`, `timeoutMs` and `errors` of its step, or `{ workflow: true }`. Default none. */
  readonly tools?: Readonly<Record<string, ToolOptions>> | undefined;
  /** The groups whose rate limits (`starts`) apply to each model call. Some agent must have the handler `permits`. Default none. */
  readonly limits?: readonly ModelLimit[] | undefined;
}

export interface ToolOptions extends Pick<StepOptions, 'retries' | 'backoff' | 'timeoutMs' | 'errors'> {
  /** The tool is not a step: it may use steps and waits, and runs again on replay. */
  readonly workflow?: boolean | undefined;
}

export interface ApprovalRequest {
  /** A name for the wait, which is unique in the task. */
  readonly name: string;
  readonly toolName: string;
  readonly toolCallId: string;
  readonly input: unknown;
}

export interface Approval {
  readonly approved: boolean;
  /** Shown to the model if the call is denied. */
  readonly reason?: string | undefined;
}

export interface ModelLimit {
  /** Such as `llm:acme`. */
  readonly group: string;
  /** With `requests`, each call costs 1. With `tokens`, it costs a quarter of its prompt's characters plus `maxOutputTokens`. */
  readonly counts: 'requests' | 'tokens';
}

/** Throws `INVALID`. */
export function checkOptions(options: DurableOptions): void {
  const known = {
    name: true,
    chat: true,
    wholeAnswers: true,
    hostedApprovals: true,
    onText: true,
    approve: true,
    tools: true,
    limits: true,
    sendReasoning: true,
    sendSources: true,
    sendToolResults: true,
  } as const;
  const { name = 'ai', tools = {}, limits = [] } = checkedOptions(options, known, "{ name: 'answer' }");
  if (typeof name !== 'string' || name === '' || name.length > CALL_NAME_LENGTH_MAX)
    throw invalidField('name', `must be a string of 1 to ${CALL_NAME_LENGTH_MAX} characters`);
  for (const field of ['onText', 'approve'] as const)
    if (options[field] !== undefined && typeof options[field] !== 'function')
      throw invalidField(field, 'must be a function');
  for (const field of ['wholeAnswers', 'hostedApprovals', 'sendReasoning', 'sendSources'] as const)
    if (typeof (options[field] ?? true) !== 'boolean') throw invalidField(field, 'must be true or false');
  const { sendToolResults: sent = true } = options;
  if (typeof sent !== 'boolean' && !(Array.isArray(sent) && sent.every((each) => typeof each === 'string')))
    throw invalidField('sendToolResults', "must be true, false or a list like ['findOrder']");
  if (options.chat !== undefined && !(options.chat instanceof Chat))
    throw invalidField('chat', 'must be the result of chatSession(context)');
  if (!isRecord(tools)) throw invalidField('tools', 'must be an object like { search: { retries: 3 } }');
  for (const [toolName, tool] of Object.entries(tools)) checkTool(toolName, tool);
  const isLimit = (limit: unknown): boolean =>
    isRecord(limit) &&
    typeof limit['group'] === 'string' &&
    (limit['counts'] === 'requests' || limit['counts'] === 'tokens');
  if (!Array.isArray(limits) || !limits.every(isLimit))
    throw invalidField(
      'limits',
      "must be a list like [{ group: 'llm:acme', counts: 'requests' }], or with 'tokens'",
    );
}

function checkTool(name: string, tool: ToolOptions): void {
  const known = { workflow: true, retries: true, backoff: true, timeoutMs: true, errors: true } as const;
  const { workflow, ...ofStep } = checkedOptions(tool, known, '{ retries: 3 }');
  checkedStepOptions(ofStep);
  if (workflow === true && Object.keys(ofStep).length > 0)
    throw invalidField(`tools.${name}`, 'is workflow code, so it takes no options of a step');
}
