/**
 * Warnings for a filter or pause that names something the fleet does not know. The request still succeeds, because the name may
 * appear later. The check uses ordinary reads, so it works under any leader.
 */
import { codesOf } from '../../domain/tasks/root-cause.ts';
import { nearName } from './unknown-name.ts';
import type { AgentView } from '../views/views.ts';
import type { AgentsPage, TasksPage } from '../views/list-pages.ts';

export interface NamedChoice {
  readonly type?: string | undefined;
  readonly capability?: string | undefined;
  readonly agent?: string | undefined;
  readonly code?: string | undefined;
}

type TaskProbe = Partial<Record<'type' | 'capability' | 'agent', string>> & {
  readonly limit: number;
  readonly status?: 'failed';
  readonly order?: 'newest';
};
type AgentNames = Pick<AgentsPage, 'agents' | 'next'>;

export interface NameSource {
  tasks(query: TaskProbe): TasksPage | Promise<TasksPage>;
  agents(query: { readonly limit: number; readonly cursor?: string }): AgentNames | Promise<AgentNames>;
}

/** The codes with which the leader itself fails a task. */
const OWN_CODES = ['TIMED_OUT', 'NOT_APPROVED'];
/** Error codes are taken from this many of the newest failed tasks. */
const FAILURES_SAMPLED = 100;
const AGENTS_PER_PAGE = 500;
const NAMES_LISTED = 5;

const kinds = {
  type: { says: 'no task or agent has the type', namesOf: ({ handles }: AgentView) => handles },
  capability: {
    says: 'no task or agent has the capability',
    namesOf: ({ capabilities }: AgentView) => capabilities,
  },
  agent: { says: 'no agent has the id', namesOf: ({ id }: AgentView) => [id] },
} as const;

/** Call it after a pause, or a filter that matched nothing. Never throws: a caller that may not read gets no warnings. */
export async function unmatchedNames(choice: NamedChoice, source: NameSource): Promise<string[]> {
  const checks = (['type', 'capability', 'agent'] as const).map((kind) =>
    checkName(kind, choice[kind], source),
  );
  const results = await Promise.allSettled([...checks, checkCode(choice.code, source)]);
  return results.flatMap((result) => (result.status === 'fulfilled' ? (result.value ?? []) : []));
}

/** The names in a pause such as `type:scan`. Empty for `*` and for an agent id. */
export function choiceOfPause(name: string): NamedChoice {
  const [, kind, value] = /^(type|capability):(.+)$/.exec(name) ?? [];
  return kind === undefined ? {} : { [kind]: value };
}

/** The `warnings` field of a reply, which is absent if there are none. */
export function warningsField(warnings: readonly string[]): { readonly warnings?: readonly string[] } {
  return warnings.length === 0 ? {} : { warnings };
}

async function checkName(
  kind: keyof typeof kinds,
  name: string | undefined,
  source: NameSource,
): Promise<string | null> {
  if (name === undefined) return null;
  const { tasks, byType } = await source.tasks({ [kind]: name, limit: 1 });
  if (tasks.length > 0) return null;
  const { says, namesOf } = kinds[kind];
  const known = new Set(kind === 'type' ? Object.keys(byType) : []);
  let cursor: string | null = null;
  do {
    const page: AgentNames = await source.agents({
      limit: AGENTS_PER_PAGE,
      ...(cursor === null ? {} : { cursor }),
    });
    for (const each of page.agents.flatMap(namesOf)) known.add(each);
    cursor = page.next;
  } while (cursor !== null && !known.has(name));
  known.delete('*');
  return warningOf(says, name, known);
}

async function checkCode(code: string | undefined, source: NameSource): Promise<string | null> {
  if (code === undefined) return null;
  const { tasks } = await source.tasks({ status: 'failed', order: 'newest', limit: FAILURES_SAMPLED });
  const known = new Set([
    ...tasks.flatMap(({ error }) => (error === undefined ? [] : codesOf(error))),
    ...OWN_CODES,
  ]);
  return warningOf('no recently failed task has the error code', code, known);
}

function warningOf(says: string, name: string, known: ReadonlySet<string>): string | null {
  if (known.has(name)) return null;
  const byLowerCase = new Map([...known].map((each) => [each.toLowerCase(), each]));
  const near = nearName(name.toLowerCase(), [...byLowerCase.keys()]);
  if (near !== null) return `${says} ${name}; did you mean ${byLowerCase.get(near) ?? near}?`;
  if (known.size === 0) return `${says} ${name}`;
  const listed = [...known].slice(0, NAMES_LISTED).join(', ');
  return `${says} ${name}; known: ${listed}${known.size > NAMES_LISTED ? ', …' : ''}`;
}
