/** The shapes that versions 6 and 7 of the AI SDK have in common, as far as this layer reads them. */
import * as ai from 'ai';

export const isVersion7: boolean = 'isStepCount' in ai;

export type SdkObject = Readonly<Record<string, unknown>>;
export type Callback = (...args: unknown[]) => unknown;

/** A part of a provider's answer, a part of the SDK's stream, or a chunk of the UI message stream. */
export interface Part extends SdkObject {
  readonly type: string;
  readonly id?: string | undefined;
  readonly delta?: string;
  readonly text?: string;
  readonly toolCallId?: string | undefined;
  readonly toolName?: string | undefined;
}

export interface ExecuteOptions {
  readonly toolCallId: string;
  readonly abortSignal?: AbortSignal | undefined;
}

export interface AiTool extends SdkObject {
  readonly type?: string;
  readonly execute?: (input: unknown, options: ExecuteOptions) => unknown;
  readonly needsApproval?: unknown;
}

export type Tools = Readonly<Record<string, AiTool>>;

export type Transform = (options: {
  readonly tools: Tools | undefined;
  readonly stopStream: () => void;
}) => TransformStream<Part, Part>;

export interface Timeouts {
  readonly totalMs?: number;
  readonly stepMs?: number;
  readonly firstChunkMs?: number;
  readonly chunkMs?: number;
  readonly toolMs?: number;
  readonly tools?: Readonly<Record<string, number | undefined>>;
}

export interface SdkOptions extends SdkObject {
  readonly model?: object | string;
  readonly tools?: Tools;
  readonly maxRetries?: number;
  readonly streamRetries?: number;
  readonly abortSignal?: AbortSignal | undefined;
  readonly timeout?: number | Timeouts | undefined;
  readonly experimental_transform?: Transform | readonly Transform[] | undefined;
}

/** The options in which the application passes its own objects to tools and callbacks. */
export const contextOptions: readonly string[] = ['experimental_context', 'runtimeContext', 'toolsContext'];

/** The callbacks of a call. Both versions take the names of version 6 for the two that version 7 has renamed. */
export function callbacksIn({ onStepEnd, onEnd, ...options }: SdkOptions): Record<string, Callback> {
  const renamed = {
    onStepFinish: onStepEnd ?? options['onStepFinish'],
    onFinish: onEnd ?? options['onFinish'],
  };
  const entries = Object.entries({ ...options, ...renamed });
  return Object.fromEntries(
    entries.filter(
      (entry): entry is [string, Callback] => isCallback(entry[0]) && typeof entry[1] === 'function',
    ),
  );
}

export function withoutCallbacks(options: SdkOptions): SdkOptions {
  return Object.fromEntries(Object.entries(options).filter(([key]) => !isCallback(key)));
}

function isCallback(option: string): boolean {
  return /^(experimental_)?on[A-Z]/.test(option);
}

/** Calls a callback as the SDK does, which ignores what it throws. */
export async function notify(callback: () => unknown): Promise<void> {
  await Promise.allSettled([Promise.try(callback)]);
}

export type ValuePath = readonly (string | number)[];

export function valueAt(root: unknown, path: ValuePath): unknown {
  return path.reduce((value, key): unknown => Reflect.get(Object(value), key), root);
}
