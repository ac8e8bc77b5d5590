/** The result of `streamText` as the handler gets it, both from the SDK's loop and from the record of an ended call. */
import { streamText } from 'ai';
import type { StepOutcome } from '../../sdk/steps/library.ts';
import type { SdkOptions, Part } from '../sdk.ts';
import { valueOf } from './call-work.ts';

type PartialParser = (options: {
  readonly text: string;
}) => Promise<{ readonly partial: unknown } | undefined>;

export class StreamResult {
  /** A replay reads a part from its record only if somebody asks for it. */
  readonly #parts: (() => readonly Part[])[] = [];
  #fields: ((name: string) => StepOutcome) | null = null;
  #end: StepOutcome | null = null;
  /** How many parts the fastest reader has asked for. */
  #wanted = 0;
  readonly #waiting: (() => void)[] = [];

  /** As in the plain SDK, the loop goes on only while somebody reads. */
  get isWanted(): boolean {
    return this.#wanted > this.#parts.length;
  }

  whenWanted(): Promise<void> {
    return this.#until(() => this.isWanted);
  }

  readToEnd(): Promise<void> {
    this.#want(Infinity);
    return this.#until(() => this.#end !== null);
  }

  add(parts: () => readonly Part[]): void {
    this.#parts.push(parts);
    this.#changed();
  }

  settle(fields: (name: string) => StepOutcome): void {
    this.#fields = fields;
    this.#changed();
  }

  end(outcome: StepOutcome): void {
    this.#end = outcome;
    this.#changed();
  }

  /**
   * `fields` names its promises. Its other members are those of a result of the SDK's own, which all read the parts through the private
   * method `teeStream`.
   */
  forHandler(fields: readonly string[], sdkResult: () => object): object {
    const promises = new Map<string, Promise<unknown>>();
    let made: object | undefined;
    const derived = (): object => {
      const teeStream = (): ReadableStream =>
        this.#stream().pipeThrough(withPartialOutput(partialParserOf(derived())));
      return (made ??= Object.create(sdkResult(), { teeStream: { value: teeStream } }) as object);
    };
    const get = (own: object, key: string | symbol): unknown => {
      if (key === 'then' || Object.hasOwn(own, key)) return Reflect.get(own, key);
      if (key === 'fullStream') return this.#stream();
      if (typeof key === 'string' && fields.includes(key))
        return promises.getOrInsertComputed(key, () => this.#field(key));
      const member: unknown = Reflect.get(derived(), key);
      return typeof member === 'function' ? member.bind(derived()) : member;
    };
    return new Proxy({}, { get, has: (own, key) => key in own || key in derived() });
  }

  async #field(name: string): Promise<unknown> {
    this.#want(Infinity);
    await this.#until(() => this.#fields !== null);
    return this.#fields && valueOf(this.#fields(name));
  }

  #stream(): ReadableStream<Part> {
    let read = 0;
    const pull = async (controller: ReadableStreamDefaultController<Part>): Promise<void> => {
      this.#want(read + 1);
      await this.#until(() => read < this.#parts.length || this.#end !== null);
      const parts = this.#parts[read];
      read += 1;
      if (parts !== undefined) for (const part of parts()) controller.enqueue(part);
      else if (this.#end !== null && 'error' in this.#end) controller.error(this.#end.error);
      else controller.close();
    };
    return new ReadableStream({ pull }, { highWaterMark: 0 });
  }

  #want(parts: number): void {
    this.#wanted = Math.max(this.#wanted, parts);
    this.#changed();
  }

  async #until(test: () => boolean): Promise<void> {
    while (!test()) await new Promise<void>((resolve) => this.#waiting.push(resolve));
  }

  #changed(): void {
    for (const wake of this.#waiting.splice(0)) wake();
  }
}

/** The SDK does not export the class of its result. Without a prompt, this call ends before it reaches a model or any telemetry. */
export function idleSdkResult({ tools, output, experimental_output }: SdkOptions): object {
  const model = { specificationVersion: 'v3', provider: 'conclave', modelId: 'none' };
  const silent = { experimental_telemetry: { isEnabled: false }, onError: () => undefined };
  return streamText({ model, tools, output, experimental_output, ...silent } as never);
}

function partialParserOf(result: object): PartialParser | undefined {
  const output = Reflect.get(result, 'outputSpecification') as
    | { parsePartialOutput?: PartialParser }
    | undefined;
  return output?.parsePartialOutput?.bind(output);
}

/** Gives each part the output so far, if the part has changed it. */
function withPartialOutput(parse: PartialParser | undefined): TransformStream<Part> {
  let text = '';
  let id: string | undefined;
  let previous: string | undefined;
  const partialAfter = async (part: Part): Promise<unknown> => {
    if (part.type === 'start-step') [text, id, previous] = ['', undefined, undefined];
    if (part.type !== 'text-delta' || (id ??= part.id) !== part.id) return undefined;
    text += part.text ?? '';
    if (parse === undefined) return text;
    const partial = (await parse({ text }))?.partial;
    const json = JSON.stringify(partial);
    if (partial === undefined || json === previous) return undefined;
    previous = json;
    return partial;
  };
  return new TransformStream({
    transform: async (part, controller) =>
      controller.enqueue({ part, partialOutput: await partialAfter(part) }),
  });
}
