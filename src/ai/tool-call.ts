/** A tool call as a step, after its approval. */
import { ConclaveError, invalidField } from '../domain/base/errors.ts';
import { isRecord } from '../domain/base/fields.ts';
import { firstCharacters } from '../lib/cut-text.ts';
import { DoNotRetry } from '../runtime/agent/attempts/do-not-retry.ts';
import { deferralOf } from '../runtime/agent/attempts/retry-later.ts';
import { digestOf } from '../wire/encoding/digest.ts';
import { anyMessage, isCondition } from './conditions.ts';
import { anyOf, type Generation } from './generation.ts';
import type { ApprovalRequest } from './options.ts';
import { loaded, stored, withMarks } from './stored.ts';
import { shown } from './ui-chunks.ts';

interface ExecuteOptions {
  readonly toolCallId: string;
  readonly abortSignal?: AbortSignal | undefined;
}

export interface AiTool {
  readonly type?: string;
  readonly execute?: (input: unknown, options: ExecuteOptions) => unknown;
  readonly needsApproval?: unknown;
}

export interface ToolStep {
  /** Unique in the task. A tool that is workflow code begins the names of its steps and waits with it. */
  readonly name: string;
  /** The idempotency key of the tool's effects. Null in a tool that is workflow code, whose steps have their own. */
  readonly key: string | null;
}

/** What a tool has returned or thrown. */
type Outcome = { readonly output: unknown } | { readonly error: unknown };

const TOOL_NAME_LENGTH_MAX = 64;
const stepKey = Symbol.for('conclave.ai.step');

/** `stepOf(options)` takes the second argument of a tool's `execute`, and returns the `name` and `key` of that call. */
export function stepOf(options: object): ToolStep {
  const step = (options as { readonly [stepKey]?: ToolStep })[stepKey];
  if (step === undefined)
    throw invalidField('options', 'must be the second argument of a tool that runs under durable()');
  return step;
}

export class ToolCalls {
  readonly #generation: Generation;
  readonly #tools: Readonly<Record<string, AiTool>>;
  /** The calls, by round and id, that need an approval. The SDK is told that they need none, or it would end its loop. */
  readonly #gated = new Set<string>();

  constructor(generation: Generation, tools: Readonly<Record<string, AiTool>>) {
    this.#generation = generation;
    this.#tools = tools;
    const unknown = Object.keys(generation.options.tools ?? {}).find((name) => !Object.hasOwn(tools, name));
    if (unknown !== undefined) throw invalidField(`tools.${unknown}`, 'is not one of the tools of this call');
  }

  tools(): Record<string, AiTool> {
    return Object.fromEntries(
      Object.entries(this.#tools).map(([name, tool]) => [name, this.#wrap(name, tool)]),
    );
  }

  /** Wraps `toolApproval` of version 7: a function of the call, or a status or function for each tool. */
  approvals(given: unknown): unknown {
    if (typeof given === 'function')
      return (options: { readonly toolCall: ExecuteOptions & { readonly toolName: string } }) =>
        this.#decide(options.toolCall.toolName, options.toolCall.toolCallId, given, [options]);
    if (!isRecord(given)) return given;
    const wrap = (name: string, rule: unknown) => (input: unknown, options: ExecuteOptions) =>
      this.#decide(name, options.toolCallId, rule, [input, options]);
    const rules = Object.entries(given).filter(([, rule]) => rule !== undefined && rule !== null);
    return Object.fromEntries(rules.map(([name, rule]) => [name, wrap(name, rule)]));
  }

  #wrap(toolName: string, tool: AiTool): AiTool {
    const { execute, needsApproval } = tool;
    const inPage =
      execute === undefined && tool.type !== 'provider'
        ? this.#generation.chat?.pageTool(toolName, tool)
        : undefined;
    // The caller or the provider runs it.
    if (execute === undefined && inPage === undefined) return tool;
    return {
      ...tool,
      ...(needsApproval !== undefined && {
        needsApproval: (input: unknown, options: ExecuteOptions) =>
          this.#decide(toolName, options.toolCallId, needsApproval, [input, options]),
      }),
      execute: (input, options) =>
        this.#generation.guarded(async () => {
          const name = this.#nameOf(toolName, '');
          const { toolCallId } = options;
          const { chat, round } = this.#generation;
          const isGated = this.#gated.has(`${round} ${toolCallId}`);
          if (isGated)
            await this.#approve({ name: `${name}/approval`, toolName, toolCallId, input }, options);
          options.abortSignal?.throwIfAborted();
          chat?.toolBegan(toolCallId);
          // Takes the request for approval off every page.
          const begin = (): void => {
            if (isGated)
              chat?.write({ type: 'tool-input-available', toolCallId, toolName, input: shown(input) });
          };
          const run = (step: ToolStep, abortSignal = options.abortSignal): Promise<unknown> =>
            inPage?.(input, { name, toolCallId, abortSignal }) ??
            lastOf(
              execute?.call(tool, input, { ...options, abortSignal, [stepKey]: step } as ExecuteOptions),
            );
          if (inPage === undefined && this.#generation.options.tools?.[toolName]?.workflow !== true)
            return this.#step({ name, toolName, toolCallId }, (key, signal) => {
              begin();
              return run({ name, key }, anyOf(signal, options.abortSignal));
            });
          if (isGated) await this.#showInStep(`${name} begun`, begin);
          return this.#workflow(name, toolName, toolCallId, () => run({ name, key: null }));
        }),
    };
  }

  #nameOf(toolName: string, suffix: string): string {
    return this.#generation.nameIn(firstCharacters(toolName, TOOL_NAME_LENGTH_MAX) + suffix);
  }

  /** A rule that is a function is a step, so that a replay cannot skip an approval that is still open. */
  async #decide(
    toolName: string,
    toolCallId: string,
    rule: unknown,
    args: readonly unknown[],
  ): Promise<unknown> {
    const generation = this.#generation;
    const status: unknown =
      typeof rule !== 'function'
        ? rule
        : await generation.guarded(() =>
            generation.context.step(this.#nameOf(toolName, '/rule'), (): unknown =>
              Reflect.apply(rule, undefined, args),
            ),
          );
    const type = isRecord(status) ? status['type'] : status;
    const tool = Object.hasOwn(this.#tools, toolName) ? this.#tools[toolName] : undefined;
    const isRunHere =
      tool !== undefined &&
      (tool.execute !== undefined || (generation.chat !== undefined && tool.type !== 'provider'));
    if (!isRunHere || (type !== true && type !== 'user-approval')) return status ?? undefined;
    this.#gated.add(`${generation.round} ${toolCallId}`);
    return undefined;
  }

  async #approve(request: ApprovalRequest, { abortSignal }: ExecuteOptions): Promise<void> {
    const { approve = () => this.#receiveApproval(request, abortSignal) } = this.#generation.options;
    const approval: unknown = await approve(request);
    if (isRecord(approval) && approval['approved'] === true) return;
    const { toolCallId, name } = request;
    await this.#showInStep(`${name} denied`, () =>
      this.#generation.chat?.write({ type: 'tool-output-denied', toolCallId }),
    );
    const reason = isRecord(approval) ? approval['reason'] : undefined;
    const error = new Error(`The call was not approved${typeof reason === 'string' ? `: ${reason}` : '.'}`);
    this.#generation.chat?.toolEnded(toolCallId, { error });
    throw error;
  }

  async #receiveApproval(
    { name, toolName, toolCallId, input }: ApprovalRequest,
    signal?: AbortSignal,
  ): Promise<unknown> {
    const { chat, context } = this.#generation;
    const { step, write, receive } = context;
    // The type is unique in the fleet, so that a repeated answer cannot approve another call.
    const { type } = await step(`${name} request`, ({ key }) => {
      const request = { type: `approval:${digestOf(key)}`, toolName, toolCallId, input };
      if (chat === undefined) write(request);
      else chat.write({ type: 'tool-approval-request', approvalId: request.type, toolCallId });
      return request;
    });
    return receive(name, { type, schema: anyMessage, ...(chat !== undefined && { signal }) });
  }

  async #showInStep(name: string, write: () => void): Promise<void> {
    const { chat, context } = this.#generation;
    if (chat !== undefined) await context.step(name, write);
  }

  #show(toolCallId: string, outcome: Outcome): void {
    const { chat } = this.#generation;
    if ('error' in outcome)
      chat?.write({ type: 'tool-output-error', toolCallId, errorText: chat.errorText(outcome.error) });
    else chat?.write({ type: 'tool-output-available', toolCallId, output: shown(outcome.output) });
  }

  async #workflow(
    name: string,
    toolName: string,
    toolCallId: string,
    run: () => Promise<unknown>,
  ): Promise<unknown> {
    let outcome: Outcome;
    try {
      outcome = { output: await run() };
    } catch (error) {
      if (isCondition(error, this.#generation.context)) throw error;
      outcome = { error };
    }
    await this.#showInStep(`${name} shown`, () => this.#show(toolCallId, outcome));
    this.#generation.chat?.toolEnded(toolCallId, outcome, this.#tools[toolName]);
    if ('error' in outcome) throw outcome.error;
    return outcome.output;
  }

  async #step(
    { name, toolName, toolCallId }: Omit<ApprovalRequest, 'input'>,
    run: (key: string, signal: AbortSignal) => Promise<unknown>,
  ): Promise<unknown> {
    const { workflow: _, ...options } = this.#generation.options.tools?.[toolName] ?? {};
    const field = `result of tool ${toolName}`;
    const result = await this.#generation.context.step(
      name,
      async ({ key, signal, attempt }) => {
        let outcome: Outcome;
        try {
          outcome = { output: await run(key, signal) };
        } catch (error) {
          const isLast = attempt > (options.retries ?? 0) || error instanceof DoNotRetry;
          if (!isLast || signal.aborted || deferralOf(error) !== null) throw error;
          outcome = { error };
        }
        const result = this.#stored(outcome, field);
        this.#show(toolCallId, outcome);
        return result;
      },
      options,
    );
    const outcome = loaded(result, field, options.errors) as Outcome;
    this.#generation.chat?.toolEnded(toolCallId, outcome, this.#tools[toolName]);
    if ('error' in outcome) throw withMarks(outcome.error);
    return outcome.output;
  }

  /** The tool has had its effect, so neither the model nor a retry may take this for its failure. */
  #stored(outcome: Outcome, field: string): unknown {
    try {
      return stored(outcome, field);
    } catch (cause) {
      if (!(cause instanceof ConclaveError)) throw cause;
      const error = new DoNotRetry(cause.message, { cause });
      this.#generation.stop(error);
      throw error;
    }
  }
}

/** The result of a tool that yields preliminary results is the last one. */
async function lastOf(result: unknown): Promise<unknown> {
  if (typeof result !== 'object' || result === null || !(Symbol.asyncIterator in result)) return result;
  let last: unknown;
  for await (const each of result as AsyncIterable<unknown>) last = each;
  return last;
}
