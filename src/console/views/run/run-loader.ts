/** Loads a run again and again. Its cost depends on what is unfolded, never on the other tasks of the fleet. */
import { OUTLINE_PREVIEW_LENGTH } from '../../../domain/workflows/workflow-outline.ts';
import { read, Refusal, type Query } from '../../api/request.ts';
import type { InstanceHistory, Task, Workflow } from '../../api/shapes.ts';
import type { Child, RunTree } from './run.ts';

/** Descendants that unfold by themselves: in all, and of one task. */
const UNFOLDED_MAX = 12;
const SIBLINGS_MAX = 3;
/** The page of the chart has the rest. */
const EVENTS_SHOWN = 100;

const idleStatuses: readonly Task['status'][] = ['suspended', 'completed', 'failed', 'cancelled'];

interface Load {
  readonly moment: Query;
  readonly abort: AbortSignal;
  /** What the user has folded (false) or unfolded. */
  readonly choices: ReadonlyMap<string, boolean>;
}

export class RunLoader {
  /** Saved values, which are not read again while their task is idle. */
  readonly #saved = new Map<string, { readonly stamp: string; readonly saved: Workflow['saved'] }>();
  /** They stay unfolded when they end, so that no rows vanish. */
  readonly #unfolded = new Set<string>();

  async load(id: string, load: Load): Promise<RunTree> {
    const path = `tasks/${encodeURIComponent(id)}`;
    const task = await read<Task>(path, { ...load.moment, exact: true, previews: true }, load.abort);
    const isInstance = task.waiting?.kind === 'machine';
    const query = { limit: EVENTS_SHOWN, preview: OUTLINE_PREVIEW_LENGTH };
    const [workflow, history] = await Promise.all([
      this.#workflow(task, load),
      isInstance ? read<InstanceHistory>(`${path}/history`, query, load.abort).catch(unlessRefused) : null,
    ]);
    const wanted = this.#toUnfold(workflow.children, load);
    const children = await Promise.all(
      wanted.map(async (each) => [each.id, await this.load(each.id, load)] as const),
    );
    return { task, workflow, history, children: new Map(children) };
  }

  async #workflow({ task_id: id, status, attempt }: Task, load: Load): Promise<Workflow> {
    const stamp = JSON.stringify([load.moment, status, attempt]);
    const known = this.#saved.get(id);
    if (known?.stamp === stamp && idleStatuses.includes(status)) {
      const rest = await readPages(id, { saved: false }, load);
      if (rest.totals.saved === known.saved.length) return { ...rest, saved: known.saved };
    }
    const workflow = await readPages(id, {}, load);
    this.#saved.set(id, { stamp, saved: workflow.saved });
    return workflow;
  }

  /** Failed children come first, then open ones. */
  #toUnfold(children: readonly Child[], { choices }: Load): Child[] {
    const workflows = children.filter(({ details }) => details?.is_workflow === true);
    const rankOf = ({ status, details }: Child): number =>
      status === 'failed' ? 0 : details?.ended_at === null ? 1 : 2;
    const likely = workflows.filter((each) => rankOf(each) < 2 || workflows.length === 1);
    for (const { id } of likely.sort((a, b) => rankOf(a) - rankOf(b)).slice(0, SIBLINGS_MAX))
      if (this.#unfolded.size < UNFOLDED_MAX) this.#unfolded.add(id);
    return workflows.filter(({ id }) => choices.get(id) ?? this.#unfolded.has(id));
  }
}

/** A task of the past may have been dropped with its history. */
export function unlessRefused(error: unknown): null {
  if (error instanceof Refusal && error.status === 404) return null;
  throw error;
}

export async function readPages(
  id: string,
  only: Query = {},
  { moment, abort }: Partial<Load> = {},
): Promise<Workflow> {
  const query = { ...moment, ...only, details: true, preview: OUTLINE_PREVIEW_LENGTH };
  const path = `tasks/${encodeURIComponent(id)}/workflow`;
  let last = await read<Workflow>(path, query, abort);
  const pages = [last];
  while (last.next_cursor !== null)
    pages.push((last = await read<Workflow>(path, { ...query, cursor: last.next_cursor }, abort)));
  // A value that is saved meanwhile shifts the later pages, which then repeat an item.
  const once = <Item>(items: readonly Item[], keyOf: (item: Item) => unknown): Item[] => [
    ...new Map(items.map((item) => [keyOf(item), item])).values(),
  ];
  return {
    ...last,
    saved: once(
      pages.flatMap(({ saved }) => saved),
      ({ name }) => name,
    ),
    messages: once(
      pages.flatMap(({ messages }) => messages),
      ({ number }) => number,
    ),
    children: once(
      pages.flatMap(({ children }) => children),
      (child) => child.id,
    ),
  };
}
