/**
 * Where the handler's code has begun an operation. A place is the whole call stack, so only a loop comes back to one.
 *
 * After an `await`, the engine shows the callers of a function at their own `await`, or not at all. So a function that has been resumed
 * takes its callers from the place at which it was waiting, and has the same place in every round of a loop.
 */
const ROOT = 'conclave handler';
const FRAMES_MAX = 200;
/** From `Journal.begin`, this many frames include the line of the handler that has begun any kind of operation. */
const TOP_FRAMES = 5;

interface Frame {
  /** Identifies the function. */
  readonly fn: string;
  readonly line: number;
  readonly column: number;
  /** Where it awaits the frames above it, if a stack has shown that. */
  readonly awaitsAt?: string;
}

export interface CodePlace {
  /** Innermost first. */
  readonly frames: readonly Frame[];
  /** The frames reach the handler. Those of a job in a queue do not, and so do not tell who has queued it. */
  readonly isWhole: boolean;
  /** Equal for the same stack. */
  readonly key: string;
  /** Stands in for `key` beside a stack that is not whole: the innermost frames, and the first word of the operation's name. */
  readonly partialKey: string;
}

/** Calls a handler above a frame that marks the end of its stacks. A minifier keeps the name of a method. */
export function callAsRoot(handler: () => unknown): Promise<unknown> {
  const marked = {
    async 'conclave handler'(): Promise<unknown> {
      return await handler();
    },
  };
  return marked[ROOT]();
}

/** The place of the calling code. `previous` is that of the operation whose outcome the code is reacting to. */
export function placeOf(name: string, previous?: CodePlace): CodePlace {
  const sites = callSitesBelow(placeOf);
  const rootAt = sites.findIndex((site) => site.getFunctionName() === ROOT);
  const own = sites.slice(0, rootAt === -1 ? undefined : rootAt).filter(isSource);
  const running = own.filter((site) => !site.isAsync()).map(frameOf);
  const awaiting = own.filter((site) => site.isAsync()).map(frameOf);
  const inherited = callersIn(previous, running.at(-1), awaiting);
  const frames = [
    ...running,
    ...(inherited ?? awaiting.map((each) => ({ ...each, awaitsAt: textOf(each) }))),
  ];
  // A function that calls itself in place of a loop has one place.
  const texts = frames.map(textOf).filter((text, i, all) => text !== all[i - 1]);
  return {
    frames,
    isWhole: inherited === null ? rootAt !== -1 : previous?.isWhole === true,
    key: texts.join('\n'),
    partialKey: [firstWordOf(name), ...texts.slice(0, TOP_FRAMES)].join('\n'),
  };
}

export function firstWordOf(name: string): string {
  return /^\p{L}*/u.exec(name)?.[0] ?? '';
}

/** Whether `later` stands before `earlier` in the source of the function where their stacks part. Only a loop gets there afterwards. */
export function standsBefore(later: CodePlace, earlier: CodePlace): boolean {
  const orderOf = (a: Frame, b: Frame | undefined): number =>
    a.fn === b?.fn ? a.line - b.line || a.column - b.column : 0;
  // The stack of a job ends in the code of its queue, which differs with what has released the job.
  if (!later.isWhole || !earlier.isWhole) {
    const orders = later.frames.slice(0, TOP_FRAMES).map((a) =>
      orderOf(
        a,
        earlier.frames.find(({ fn }) => fn === a.fn),
      ),
    );
    return (orders.findLast((order) => order !== 0) ?? 0) < 0;
  }
  for (let depth = 1; ; depth += 1) {
    const [a, b] = [later.frames.at(-depth), earlier.frames.at(-depth)];
    if (a === undefined || a.fn !== b?.fn) return false;
    if (orderOf(a, b) !== 0) return orderOf(a, b) < 0;
  }
}

export class PlaceSet {
  readonly #keys = new Set<string>();
  /** The value says whether only whole stacks have had that key. */
  readonly #partialKeys = new Map<string, boolean>();

  add({ isWhole, key, partialKey }: CodePlace): this {
    if (isWhole) this.#keys.add(key);
    this.#partialKeys.set(partialKey, isWhole && this.#partialKeys.get(partialKey) !== false);
    return this;
  }

  has({ isWhole, key, partialKey }: CodePlace): boolean {
    const areWhole = this.#partialKeys.get(partialKey);
    return isWhole ? this.#keys.has(key) || areWhole === false : areWhole !== undefined;
  }
}

/** The callers of the function that has been resumed. Null if `previous` lacks it, or is from another call of it. */
function callersIn(
  previous: CodePlace | undefined,
  resumed: Frame | undefined,
  awaiting: Frame[],
): Frame[] | null {
  const at = previous?.frames.findIndex(({ fn }) => fn === resumed?.fn) ?? -1;
  if (previous === undefined || at === -1) return null;
  const callers = previous.frames.slice(at + 1);
  let from = 0;
  for (const each of awaiting) {
    const index = callers.findIndex(({ fn }, i) => i >= from && fn === each.fn);
    const caller = callers[index];
    if (caller === undefined) continue;
    const awaitsAt = textOf(each);
    if ((caller.awaitsAt ?? awaitsAt) !== awaitsAt) return null;
    callers[index] = { ...caller, awaitsAt };
    from = index + 1;
  }
  return callers;
}

export function callSitesBelow(above: (...args: never[]) => unknown): NodeJS.CallSite[] {
  const { stackTraceLimit } = Error;
  const format: unknown = Reflect.get(Error, 'prepareStackTrace');
  const holder: { stack?: unknown } = {};
  // `Reflect.set` does not throw if the intrinsics are frozen.
  Reflect.set(Error, 'stackTraceLimit', FRAMES_MAX);
  Reflect.set(Error, 'prepareStackTrace', (_: Error, sites: NodeJS.CallSite[]) => sites);
  Error.captureStackTrace(holder, above);
  const { stack } = holder;
  Reflect.set(Error, 'stackTraceLimit', stackTraceLimit);
  Reflect.set(Error, 'prepareStackTrace', format);
  return Array.isArray(stack) ? (stack as NodeJS.CallSite[]) : [];
}

/** The frames of the runtime differ with what has run the job. */
function isSource(site: NodeJS.CallSite): boolean {
  return site.getLineNumber() !== null && site.getFileName()?.startsWith('node:') !== true;
}

export function frameOf(site: NodeJS.CallSite): Frame {
  // Only V8 tells where a function begins.
  const start =
    'getEnclosingLineNumber' in (site as object)
      ? `${site.getEnclosingLineNumber()}:${site.getEnclosingColumnNumber()}`
      : site.getFunctionName();
  return {
    fn: `${site.getFileName()} ${start}`,
    line: site.getLineNumber() ?? 0,
    column: site.getColumnNumber() ?? 0,
  };
}

export function textOf({ fn, line, column }: Frame): string {
  return `${fn} ${line}:${column}`;
}
