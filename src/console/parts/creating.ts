/** The state of a form that creates a task or a proposal, and then opens it. */
import { useState } from 'preact/hooks';
import { change } from '../api/request.ts';
import type { Problems } from '../api/shapes.ts';
import { go } from '../state/route.ts';
import { useActing } from './acting.ts';
import { useKeyOf } from './request-key.ts';

/** `request` gives the body to post, and what the page itself finds wrong with it. `idField` names the id in the response. */
export function useCreating(
  path: string,
  idField: 'task_id' | 'proposal_id',
  request: () => { readonly body: object; readonly problems: Problems },
) {
  const [wrong, setWrong] = useState<Problems>({});
  const { isBusy, problem, fields, act } = useActing();
  const keyOf = useKeyOf();
  const onSubmit = (event: Event): void => {
    event.preventDefault();
    const { body, problems } = request();
    setWrong(problems);
    if (Object.keys(problems).length > 0) return;
    act(async () => {
      const headers = { 'Idempotency-Key': keyOf(body) };
      const created = await change<Record<typeof idField, string>>('POST', path, body, headers);
      go({ id: created[idField] });
    });
  };
  // A refusal that names fields is shown beside them.
  const refusal = Object.keys(fields).length === 0 ? problem : null;
  return { isBusy, problems: { ...fields, ...wrong }, refusal, onSubmit };
}
