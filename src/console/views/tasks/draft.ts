/** The form state of a new task, and its conversion to a request. */
import type { Task } from '../../api/shapes.ts';
import { readJson } from '../../parts/json-text.ts';
import type { Problems } from '../../api/shapes.ts';

export interface TaskDraft {
  readonly type: string;
  readonly target: string;
  readonly payload: string;
  readonly priority: string;
  readonly capabilities: string;
  readonly retries: string;
  /** In seconds. */
  readonly delay: string;
  /** Whether the fleet has to approve it. */
  readonly isVotedOn: boolean;
}

export const emptyDraft: TaskDraft = {
  type: '',
  target: '',
  payload: '',
  priority: '5',
  capabilities: '',
  retries: '3',
  delay: '',
  isVotedOn: false,
};

/** A draft copied from an existing task, since most new tasks differ little from the latest of their type. */
export function draftLike(task: Task): TaskDraft {
  const { task_type: type, target, payload, priority, required_capabilities: required } = task;
  return {
    ...emptyDraft,
    type,
    target: target ?? '',
    payload: payload === null ? '' : JSON.stringify(payload, null, 2),
    priority: String(priority),
    capabilities: required.join(', '),
    retries: String(task.max_retries),
    isVotedOn: task.proposal !== null,
  };
}

export function requestOf(draft: TaskDraft): { readonly body: object; readonly problems: Problems } {
  const payload = readJson(draft.payload);
  const numbers = {
    priority: numberIn(draft.priority),
    max_retries: numberIn(draft.retries),
    delay_ms: numberIn(draft.delay, 1_000),
  };
  const problems = {
    ...(payload.problem === undefined ? {} : { payload: `is no JSON: ${payload.problem}` }),
    ...Object.fromEntries(
      Object.entries(numbers).flatMap(([name, value]) =>
        Number.isNaN(value) ? [[name, 'must be a number']] : [],
      ),
    ),
  };
  const capabilities = draft.capabilities.split(/[\s,]+/).filter((name) => name !== '');
  const fields = {
    task_type: draft.type.trim(),
    target: draft.target === '' ? undefined : draft.target,
    payload: payload.value,
    ...numbers,
    required_capabilities: capabilities.length === 0 ? undefined : capabilities,
    approval: draft.isVotedOn ? {} : undefined,
  };
  return {
    body: Object.fromEntries(Object.entries(fields).filter(([, value]) => value !== undefined)),
    problems,
  };
}

/** An empty field is omitted, so that the server's default applies. */
function numberIn(text: string, times = 1): number | undefined {
  return text.trim() === '' ? undefined : Number(text) * times;
}
