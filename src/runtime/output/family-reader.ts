/**
 * Reads the output of several tasks as one stream: a chain of `continueAsNew`, and descendants. Each chain is a branch with a reader for
 * its current task. The cursor lists the branches that are being read.
 */
import { ConclaveError, invalidField } from '../../domain/base/errors.ts';
import { chainOf, timeIn } from '../../domain/base/ids.ts';
import type { Clock } from '../../ports.ts';
import type { TasksQuery } from '../../wire/messages/tasks.ts';
import type { TaskView } from '../../wire/views/views.ts';
import { hasEnded } from './attempt-plan.ts';
import { FAMILY_CURSOR_PATTERN, type OutputOptions, type OutputPiece } from './pieces.ts';
import type { TasksPage } from '../../wire/views/list-pages.ts';

export interface OutputSource {
  readonly clock: Clock;
  /** Reads one task. */
  readonly read: (id: string, options: OutputOptions) => AsyncIterableIterator<OutputPiece>;
  /** The task or, if it was dropped, its latest successor. Throws `NOT_FOUND`. */
  readonly task: (id: string) => Promise<TaskView>;
  readonly tasks: (query: TasksQuery) => Promise<Pick<TasksPage, 'tasks' | 'next' | 'archivedRuns'>>;
}

interface Branch {
  id: string;
  /** The cursor in that task's own output, or empty. */
  after: string;
  /** Children up to this id are in `children`, or have been read. */
  lastChild: string;
  readonly children: Set<Branch>;
  /** It came from a cursor, and is no kept task of the family. */
  isUnknown?: true;
}

type Result = IteratorResult<OutputPiece, undefined>;

/** Bounds the cursor and the subscriptions. A branch may always read one child, because it cannot end before its children. */
const BRANCHES_MAX = 32;
const CHILDREN_PER_PAGE = 500;
const POLL_MS_MIN = 50;
const POLL_MS_MAX = 1_000;

/** Throws `INVALID` for a malformed cursor. */
export function readFamily(
  source: OutputSource,
  id: string,
  options: OutputOptions,
): AsyncIterableIterator<OutputPiece> {
  const isFamily = options.chain === true || options.descendants === true;
  return isFamily ? new FamilyReader(source, id, options) : source.read(id, options);
}

class FamilyReader implements AsyncIterableIterator<OutputPiece> {
  readonly #source: OutputSource;
  readonly #id: string;
  readonly #options: OutputOptions;
  readonly #root: Branch;
  readonly #stop = new AbortController();
  readonly #waiters: { resolve(result: Result): void; reject(error: unknown): void }[] = [];
  /** At most one piece of each branch, which waits until it is taken. So the branches always describe what the consumer has. */
  readonly #offers: (() => OutputPiece)[] = [];
  /** Ends the pauses of polls. */
  readonly #sleepers = new Set<() => void>();
  #branches = 0;
  #hasStarted = false;
  #failure: { readonly error: unknown } | null = null;

  constructor(source: OutputSource, id: string, options: OutputOptions) {
    this.#source = source;
    this.#id = id;
    this.#options = options;
    this.#root = options.after === undefined ? branchAt(id) : branchesIn(options.after);
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  next(): Promise<Result> {
    return new Promise((resolve, reject) => {
      this.#waiters.push({ resolve, reject });
      if (!this.#hasStarted && !this.#stop.signal.aborted) this.#start();
      this.#pump();
    });
  }

  return(): Promise<Result> {
    this.#close(null);
    return Promise.resolve({ done: true, value: undefined });
  }

  #start(): void {
    this.#hasStarted = true;
    const { signal } = this.#options;
    const abort = (): void => this.#close({ error: signal?.reason });
    if (signal?.aborted === true) {
      abort();
      return;
    }
    signal?.addEventListener('abort', abort);
    this.#stop.signal.addEventListener('abort', () => signal?.removeEventListener('abort', abort));
    this.#readAll().then(() => this.#close(null), this.#fail);
  }

  readonly #fail = (error: unknown): void => this.#close({ error });

  #close(failure: { readonly error: unknown } | null): void {
    if (this.#stop.signal.aborted) return;
    this.#failure = failure;
    this.#stop.abort();
    this.#wake();
    this.#pump();
  }

  #pump(): void {
    while (this.#waiters.length > 0) {
      const offer = this.#stop.signal.aborted ? null : this.#offers.shift();
      if (offer === undefined) return;
      const waiter = this.#waiters.shift();
      if (offer !== null) waiter?.resolve({ done: false, value: offer() });
      else if (this.#failure === null) waiter?.resolve({ done: true, value: undefined });
      else waiter?.reject(this.#failure.error);
      this.#failure = null;
    }
  }

  async #readAll(): Promise<void> {
    const { after, chain = false, descendants = false } = this.#options;
    const root = this.#root;
    const { id } = await this.#retried(() => this.#source.task(this.#id));
    if (after === undefined) root.id = chain ? await this.#firstKept(id) : this.#id;
    else if (chainOf(root.id) !== chainOf(id) || (root.children.size > 0 && !descendants))
      throw foreignCursor();
    await this.#checkChildren(root);
    await this.#read(root, chain);
  }

  /** A cursor comes from outside, and must neither lead to other tasks nor tell whether they exist. */
  async #checkChildren({ id, children }: Branch): Promise<void> {
    for (const child of children) {
      const task = await this.#kept(child.id);
      if (task?.parent === undefined || chainOf(task.parent) !== chainOf(id)) {
        child.isUnknown = true;
        child.children.clear();
      }
      await this.#checkChildren(child);
    }
  }

  async #read(branch: Branch, isChained: boolean): Promise<void> {
    const readings = new Set<Promise<void>>();
    const open = (child: Branch): void => {
      this.#branches += 1;
      branch.children.add(child);
      const reading = this.#read(child, true).then(() => {
        this.#branches -= 1;
        branch.children.delete(child);
        readings.delete(reading);
        this.#wake();
      }, this.#fail);
      readings.add(reading);
    };
    for (const child of [...branch.children]) open(child);
    for (;;) {
      // Asked first, so that a reader that does not follow cannot leave a task that it has read only in part.
      const before = branch.isUnknown === true ? null : await this.#kept(branch.id);
      if (before?.id !== branch.id) {
        await this.#offerGap(branch);
        if (before === null || !isChained) break;
        Object.assign(branch, { id: await this.#firstKept(before.id), after: '' });
        continue;
      }
      await Promise.all([
        this.#readOwn(branch),
        this.#options.descendants && this.#findChildren(branch, open),
      ]);
      if (!isChained) break;
      const task = hasEnded(before) || this.#options.follow === false ? before : await this.#kept(branch.id);
      if (task === null) break;
      const next = task.id === branch.id ? task.successor : await this.#firstKept(task.id);
      if (next === undefined) break;
      Object.assign(branch, { id: next, after: '' });
    }
    await Promise.all(readings);
  }

  async #readOwn(branch: Branch): Promise<void> {
    const { follow } = this.#options;
    const after = branch.after === '' ? undefined : branch.after;
    // A signal of its own, because Node warns of more than ten listeners on one.
    const signal = AbortSignal.any([this.#stop.signal]);
    try {
      for await (const piece of this.#source.read(branch.id, { after, follow, signal }))
        await this.#offer(branch, piece);
    } catch (error) {
      if (!isNotFound(error)) throw error;
      await this.#offerGap(branch);
      this.#wake();
    }
  }

  #offerGap(branch: Branch): Promise<void> {
    const cursor = branch.after === '' ? '1-0' : branch.after;
    const [attempt = 1, number = 0] = cursor.split('-').map(Number);
    const reason = 'the task is no longer kept';
    return this.#offer(branch, { kind: 'gap', attempt, from: number + 1, to: null, reason, cursor });
  }

  #offer(branch: Branch, piece: OutputPiece): Promise<void> {
    return new Promise((resolve) => {
      this.#offers.push(() => {
        resolve();
        branch.after = piece.cursor;
        return { ...piece, task: branch.id, cursor: cursorOf(this.#root, 0) };
      });
      this.#pump();
    });
  }

  /** Opens the children of the branch's task, oldest first, until that task has ended. */
  async #findChildren(branch: Branch, open: (child: Branch) => void): Promise<void> {
    const parent = branch.id;
    let page: { readonly cursor?: string } = {};
    let listedAt = '';
    for (let pauseMs = POLL_MS_MIN; ; pauseMs = Math.min(POLL_MS_MAX, 2 * pauseMs)) {
      const task = await this.#kept(parent);
      if (task?.id !== parent) return;
      const { attempt, status, waiting, submittedAt: since } = task;
      const standing = `${attempt} ${status} ${waiting?.openChildren}`;
      // A list is a scan, so it is left out while the task cannot have got a child.
      const isStale = standing !== listedAt || (status === 'running' && waiting?.openChildren !== 0);
      if (standing !== listedAt) pauseMs = POLL_MS_MIN;
      listedAt = standing;
      for (let hasMore = waiting !== undefined && isStale; hasMore;) {
        const query = { parent, since: Math.floor(since), preview: 0, ...page };
        const listed = await this.#retried(() => this.#source.tasks(query));
        const { tasks, next } =
          listed.archivedRuns === undefined
            ? listed
            : { tasks: await this.#laterChildren(branch, query.since), next: null };
        for (const { id, predecessor } of tasks) {
          if (id <= branch.lastChild || predecessor !== undefined) continue;
          while (this.#branches >= BRANCHES_MAX && branch.children.size > 0) await this.#pause(POLL_MS_MAX);
          branch.lastChild = id;
          open(branchAt(id));
        }
        hasMore = next !== null;
        if (next !== null) page = { cursor: next };
      }
      if (hasEnded(task) || this.#options.follow === false) return;
      await this.#pause(pauseMs);
    }
  }

  /**
   * The children that may follow the branch's last, oldest first, in a fleet that has an archive. The memory is listed before and after
   * the archive, so that a child which moves either way meanwhile is in one of the lists.
   */
  async #laterChildren(
    { id: parent, lastChild }: Branch,
    since: number,
  ): Promise<Pick<TaskView, 'id' | 'predecessor'>[]> {
    const query = {
      parent,
      since: lastChild === '' ? since : timeIn(lastChild),
      preview: 0,
      limit: CHILDREN_PER_PAGE,
    };
    const children = new Set<string>();
    for (const archived of [false, true, false]) {
      for (let page: TasksQuery | null = { ...query, archived }; page !== null;) {
        const asked: TasksQuery = page;
        const { tasks, next } = await this.#retried(() => this.#source.tasks(asked));
        for (const { id, predecessor } of tasks) if (predecessor === undefined) children.add(id);
        page = next === null ? null : { ...asked, cursor: next };
      }
    }
    return [...children].sort().map((id) => ({ id }));
  }

  async #firstKept(id: string): Promise<string> {
    for (let first = await this.#kept(id); first !== null;) {
      const { predecessor } = first;
      const earlier: TaskView | null = predecessor === undefined ? null : await this.#kept(predecessor);
      if (earlier?.id !== predecessor || earlier === null) return first.id;
      first = earlier;
    }
    return id;
  }

  async #kept(id: string): Promise<TaskView | null> {
    try {
      return await this.#retried(() => this.#source.task(id));
    } catch (error) {
      if (isNotFound(error)) return null;
      throw error;
    }
  }

  async #retried<T>(ask: () => Promise<T>): Promise<T> {
    for (;;) {
      this.#stop.signal.throwIfAborted();
      try {
        return await ask();
      } catch (error) {
        if (this.#options.follow === false || !(error instanceof ConclaveError) || !error.isRetryable)
          throw error;
      }
      await this.#pause(POLL_MS_MAX);
    }
  }

  /** Ends early when a branch ends. Throws once the reader is closed. */
  async #pause(ms: number): Promise<void> {
    const { clock } = this.#source;
    this.#stop.signal.throwIfAborted();
    await new Promise<void>((resolve) => {
      const wake = (): void => {
        clock.clearTimeout(timer);
        this.#sleepers.delete(wake);
        resolve();
      };
      const timer = clock.setTimeout(wake, ms);
      this.#sleepers.add(wake);
    });
    this.#stop.signal.throwIfAborted();
  }

  #wake(): void {
    for (const wake of this.#sleepers) wake();
  }
}

/** The cursor with which a reader of a chain continues behind a piece of one of its tasks, or at its start if `after` is empty. */
export function chainCursorOf(id: string, after: string): string {
  return cursorOf(branchAt(id, after), 0);
}

function branchAt(id: string, after = '', lastChild = ''): Branch {
  return { id, after, lastChild, children: new Set() };
}

/** `depth.id.after.lastChild` for each branch, parents first. */
function cursorOf({ id, after, lastChild, children }: Branch, depth: number): string {
  const below = [...children].map((child) => cursorOf(child, depth + 1));
  return [`${depth}.${id}.${after}.${lastChild}`, ...below].join('_');
}

function branchesIn(cursor: unknown): Branch {
  if (typeof cursor !== 'string' || !new RegExp(FAMILY_CURSOR_PATTERN).test(cursor)) throw foreignCursor();
  const path: Branch[] = [];
  const ids = new Set<string>();
  for (const entry of cursor.split('_')) {
    const [depth, id = '', after, lastChild] = entry.split('.');
    const parent = path[Number(depth) - 1];
    if (path.length === 0 ? depth !== '0' : parent === undefined) throw foreignCursor();
    if (ids.has(id)) throw foreignCursor();
    ids.add(id);
    const branch = branchAt(id, after, lastChild);
    parent?.children.add(branch);
    path.splice(Number(depth), Infinity, branch);
  }
  return path[0] as Branch;
}

function foreignCursor(): ConclaveError {
  return invalidField('after', 'must be the cursor of a piece of this task, read with the same options');
}

function isNotFound(error: unknown): boolean {
  return error instanceof ConclaveError && error.code === 'NOT_FOUND';
}
