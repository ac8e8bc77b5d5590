/** The state of a form that creates a task or a proposal, and then opens it. */
import { useRef, useState } from 'preact/hooks';

import type { Problems } from '../api/shapes.ts';
import { go } from '../state/route.ts';
import { useActing } from './acting.ts';

/**
 * `request` gives the body to post, and what the page itself finds wrong with it. `idField` names the id in the response.
 * `holderOf` reads the id of the open item that has the body's name, which the server would return in place of a new one.
 */
export function useCreating(
  path: string,
  idField: 'task_id' | 'proposal_id',
  request: () => { readonly body: object; readonly problems: Problems },
  holderOf?: (body: object) => Promise<string | undefined>,
) {
  const [wrong, setWrong] = useState<Problems>({});
  const { isBusy, problem, fields, act, dismiss } = useActing();
  const [existing, setExisting] = useState<string | null>(null);
  // After a lost response, the holder may be the item that this form has created.
  const before = useRef<{ readonly text: string; readonly holder: string | undefined } | null>(null);

  const onSubmit = (event: Event): void => {
    event.preventDefault();
    const { body, problems } = request();
    setWrong(problems);
    if (Object.keys(problems).length > 0) return;
    setExisting(null);
    act(async (change) => {
      const text = JSON.stringify(body);
      if (before.current?.text !== text) before.current = { text, holder: await holderOf?.(body) };
      const { holder } = before.current;
      const created = await change<Record<typeof idField, string>>('POST', path, body);
      before.current = null;
      if (created[idField] === holder) setExisting(holder);
      else go({ id: created[idField] });
    });
  };
  // A refusal that names fields is shown beside them.
  const refusal = Object.keys(fields).length === 0 ? problem : null;
  const onInput = (): void => {
    setExisting(null);
    if (refusal !== null) dismiss();
  };
  return { isBusy, problems: { ...fields, ...wrong }, refusal, existing, onSubmit, onInput };
}
