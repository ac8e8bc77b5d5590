/**
 * What a chat's pages and `onText` get while a call runs. It is written inside the steps, so that readers have it exactly once. The SDK
 * sees an answer only later, when it is saved, so the parts pass through a second instance of the call's transforms here.
 */
import { truncated } from '../lib/cut-text.ts';
import type { Chat } from './chat.ts';
import type { CallWork } from './history/call-work.ts';
import type { ApprovalRequest, DurableOptions } from './options.ts';
import type { SdkOptions, Part } from './sdk.ts';
import { loaded, storedLeniently } from './stored.ts';
import { endingOf, inputIn, streamPartsOf, traitsOf } from './stream-parts.ts';
import { TransformChain } from './transform-chain.ts';
import { chunksOf, shown, TEXT_LENGTH_MAX } from './ui-chunks.ts';

/** What a tool has returned or thrown. */
export type ShownOutcome =
  | { readonly output: unknown; readonly preliminary?: true }
  | { readonly error: unknown };

export interface ToolCall extends ApprovalRequest {
  readonly isGated: boolean;
  /** Why it needs an approval, if a rule or the provider has said so. */
  readonly reason?: unknown;
  /** The provider's part, for a tool that the provider runs. */
  readonly hosted?: Part;
}

interface Source {
  readonly call: SdkOptions;
  readonly options: DurableOptions;
  readonly work: CallWork;
  readonly chat: Chat | undefined;
  readonly aborted: AbortSignal;
  failure: { readonly error: unknown } | null;
}

const roundStart: Part = { type: 'start-step', request: {}, warnings: [] };

export class LiveOutput {
  /** A sub-agent that was given no chat has that of its caller, and shows only the tool calls that need an approval. */
  readonly pages: Chat | undefined;
  readonly #source: Source;
  readonly #options: DurableOptions;
  readonly #isInherited: boolean;
  /** The parts of the saved steps. A transform may have state, so a new instance gets these first, and its output is dropped. */
  readonly #history: Part[] = [{ type: 'start' }];
  #chain: TransformChain | null = null;
  #queue: Promise<unknown> = Promise.resolve();
  /** The provider's parts in the current round. */
  #said: Part[] = [];
  #isUnsaved = false;
  /** The tool calls of this round that have shown their own outcome. */
  readonly #ran = new Set<string | undefined>();
  #sdkResults: readonly Part[] = [];
  /** The tool calls of this round that the transforms have let through. */
  readonly #visible = new Set<string | undefined>();
  /** For each model call that the current instance of the transforms has had, what has come out of it. */
  #transformed: Part[][] = [];
  #savedCount = 0;
  /** The hosted calls that are approved. Their provider announces them again in its next answer, when the pages already have them. */
  readonly #approved = new Set<string | undefined>();

  constructor(source: Source, caller: LiveOutput | undefined) {
    this.#source = source;
    this.#isInherited = source.options.chat === undefined;
    this.#options = caller !== undefined && this.#isInherited ? caller.#options : source.options;
    this.pages = this.#options.chat as Chat | undefined;
  }

  get hasTransforms(): boolean {
    return this.#source.call.experimental_transform !== undefined;
  }

  get isStopped(): boolean {
    return this.#chain?.isStopped === true;
  }

  /** Call in each try of a model call. */
  beginRound(): Promise<void> {
    if (this.#isUnsaved || this.#chain?.isClosed === true) this.#chain = null;
    this.#isUnsaved = true;
    this.#said = [];
    for (const result of this.#sdkResults) {
      this.#write(result);
      this.#source.chat?.toolEnded(result.toolCallId ?? '', { output: result['output'] });
    }
    this.#source.chat?.closeRound();
    if (!this.#isInherited) this.pages?.write({ type: 'start-step' });
    return this.#showRound([roundStart]);
  }

  modelSaid(part: Part): Promise<void> {
    const parts = streamPartsOf(part, this.#said.push(part) - 1, this.#source.call.tools);
    return this.#showRound(parts, part.type !== 'text');
  }

  async endRound(): Promise<void> {
    await this.#showRound(endingOf(this.#said));
    if (!this.#isInherited) this.pages?.write({ type: 'finish-step' });
  }

  /** Call when a model call has its result, also on replay. */
  roundSaved(said: readonly Part[]): void {
    this.#isUnsaved = false;
    this.#said = [...said];
    this.#savedCount += 1;
    this.#ran.clear();
    this.#approved.clear();
    if (!this.hasTransforms) return;
    const parts = this.#streamParts(said);
    for (const part of [roundStart, ...parts, ...endingOf(said).slice(0, 1)]) this.#history.push(part);
  }

  /** Returns a function that gives the answer which was saved last, after the transforms. Call that inside a step, since it may run them. */
  latestAnswer(): () => Promise<readonly Part[]> {
    const [said, index] = [this.#said, this.#savedCount - 1];
    return async () => {
      if (!this.hasTransforms) return this.#streamParts(said);
      if (this.#chain === null) await this.#pass([], () => undefined);
      return this.#transformed[index] ?? [];
    };
  }

  /** Call when a hosted call is approved, also on replay. */
  hostedApproved({ toolCallId }: ToolCall): void {
    this.#approved.add(toolCallId);
  }

  /** The SDK runs some tools itself, such as `toolSearch`. They have no step, so the next model call shows their results. */
  roundEnded(results: readonly Part[] = []): void {
    if (!this.#isInherited)
      this.#sdkResults = results.filter(
        (each) => each['providerExecuted'] !== true && !this.#ran.has(each.toolCallId),
      );
  }

  /** Call when a tool has its outcome, also on replay. */
  toolSaved(call: ToolCall, outcome: ShownOutcome): void {
    this.#ran.add(call.toolCallId);
    if (this.hasTransforms) this.#history.push(this.#partOf(call, outcome));
  }

  async approvalRequested(call: ToolCall, approvalId: string): Promise<void> {
    // A hosted call that has the id of an approved one was not shown.
    await this.#showInput(call, this.#isInherited || call.hosted !== undefined);
    const reason = typeof call.reason === 'string' && {
      reason: truncated(call.reason.toWellFormed(), TEXT_LENGTH_MAX),
    };
    this.pages?.write({ type: 'tool-approval-request', approvalId, toolCallId: this.#idOf(call), ...reason });
  }

  /** With an `errorText`, the pages show that instead of a denial, which would say that nothing has happened. */
  denied(call: ToolCall, errorText: string | undefined): void {
    const end =
      errorText === undefined ? { type: 'tool-output-denied' } : { type: 'tool-output-error', errorText };
    this.pages?.write({ ...end, toolCallId: this.#idOf(call) });
  }

  /** Showing the input again also takes a request for approval off every page. */
  toolBegan(call: ToolCall): Promise<void> {
    return this.#showInput(call, call.isGated);
  }

  async toolGave(call: ToolCall, outcome: ShownOutcome): Promise<void> {
    if (this.shows(call)) await this.#pass([this.#partOf(call, outcome)], (part) => this.#write(part));
  }

  shows({ isGated }: ToolCall): boolean {
    return this.pages !== undefined && (isGated || !this.#isInherited);
  }

  /** The pages have what the model wrote. A schema or a repair may have changed that since. */
  async #showInput(call: ToolCall, isForced: boolean): Promise<void> {
    if (!this.shows(call)) return;
    const said = this.#said.find(
      ({ type, toolCallId }) => type === 'tool-call' && toolCallId === call.toolCallId,
    );
    const isSame = JSON.stringify(shown(inputIn(said?.['input']))) === JSON.stringify(shown(call.input));
    const part = this.#partOf(call, null);
    await this.#pass(isSame && !isForced ? [] : [part], (each) => this.#write(each));
    // Nobody could approve a call that a transform hides, so it appears without its input.
    if (call.isGated && this.hasTransforms && !this.#visible.has(part.toolCallId))
      this.#write({ ...part, input: null });
  }

  #streamParts(said: readonly Part[]): Part[] {
    return said.flatMap((part, index) => streamPartsOf(part, index, this.#source.call.tools));
  }

  /** A sub-agent's model may use the same ids as its caller's. */
  #idOf({ name, toolCallId }: ToolCall): string {
    return this.#isInherited ? name : toolCallId;
  }

  #partOf(call: ToolCall, outcome: ShownOutcome | null): Part {
    const { toolName, input, hosted } = call;
    const type = outcome === null ? 'tool-call' : 'error' in outcome ? 'tool-error' : 'tool-result';
    const values = type === 'tool-error' ? { input, ...outcome } : copyOf({ input, ...outcome });
    return {
      type,
      toolCallId: this.#idOf(call),
      toolName,
      ...traitsOf(hosted ?? { toolName }, this.#source.call.tools),
      ...(hosted && { providerExecuted: true }),
      ...values,
    };
  }

  async #showRound(parts: readonly Part[], isStreamed = true): Promise<void> {
    const { options, aborted } = this.#source;
    if (this.#isInherited && options.onText === undefined) return;
    await this.#pass(parts, (part) => {
      if (this.hasTransforms) this.#transformed.at(-1)?.push(part);
      if (aborted.aborted || this.#isRepeated(part)) return;
      if (isStreamed && part.type === 'text-delta' && part.text !== '')
        options.onText?.((part.text ?? '').toWellFormed());
      if (!this.#isInherited) this.#write(part);
    });
  }

  #isRepeated({ type, providerExecuted, toolCallId }: Part): boolean {
    return type === 'tool-call' && providerExecuted === true && this.#approved.has(toolCallId);
  }

  /** Tools run in parallel, and take turns at the transforms. */
  async #pass(parts: readonly Part[], emit: (part: Part) => void): Promise<void> {
    if (!this.hasTransforms) {
      for (const part of parts) emit(part);
      return;
    }
    const passed = this.#queue.then(async () => {
      const chain = this.#chain ?? (await this.#newChain());
      for (const part of parts) await this.#push(chain, part, emit);
    });
    this.#queue = Promise.allSettled([passed]);
    await passed;
  }

  async #newChain(): Promise<TransformChain> {
    const { call, work } = this.#source;
    const chain = new TransformChain(
      call,
      (run) => work.journal.attempt.afterMicrotasks(run),
      // The SDK's instance may not meet the same error, and the answer that it has cut short must not pass for a whole one.
      (error) => (this.#source.failure ??= { error }),
    );
    this.#transformed = [];
    for (const part of this.#history)
      await this.#push(chain, { ...part }, (each) => this.#transformed.at(-1)?.push(each));
    return (this.#chain = chain);
  }

  #push(chain: TransformChain, part: Part, emit: (part: Part) => void): Promise<void> {
    if (part.type === roundStart.type) this.#transformed.push([]);
    return chain.push(part, (each) => emit(this.#noted(each)));
  }

  #noted(part: Part): Part {
    if (part.type === 'start-step') this.#visible.clear();
    if (part.type === 'tool-call') this.#visible.add(part.toolCallId);
    return part;
  }

  #write(part: Part): void {
    const { pages } = this;
    const { sendReasoning = true, sendSources = true, sendToolResults: sent = true } = this.#options;
    const { type, toolName = '' } = part;
    if (
      pages === undefined ||
      (!sendReasoning && type.startsWith('reasoning')) ||
      (!sendSources && type === 'source')
    )
      return;
    const isWithheld =
      type === 'tool-result' && !(typeof sent === 'boolean' ? sent : sent.includes(toolName));
    const chunks = chunksOf(isWithheld ? { ...part, output: null } : part, (error) => pages.errorText(error));
    for (const chunk of chunks) pages.write(chunk);
  }
}

/** The values as they are stored. A transform may change them in place, and the SDK's instance of it must get the original. */
function copyOf(values: object): object {
  try {
    return loaded(storedLeniently(values, 'part'), 'part') as object;
  } catch {
    return values;
  }
}
