/** The data of an entry of an instance's history, and its error. */
import type { InstanceEvent, InstanceHistory } from '../../api/shapes.ts';
import { Json } from '../../parts/json.tsx';
import { useFetched } from '../../state/fetched.ts';
import { readHistory } from './history-pages.ts';

export function EventData({ task, of: listed }: { readonly task: string; readonly of: InstanceEvent }) {
  const path = `tasks/${encodeURIComponent(task)}/history`;
  const query = { cursor: String(listed.number + 1), limit: '1' };
  const { data } = useFetched<InstanceHistory>(listed.preview === undefined ? null : path, query, {
    isConstant: true,
    reader: readHistory,
  });
  const { data: value, preview, error } = data?.entries[0] ?? listed;
  return (
    <>
      {error !== undefined && <p class="bad message">{error.message}</p>}
      {value === null && preview === undefined ? (
        <p class="dim">No data.</p>
      ) : (
        <Json
          value={value}
          preview={preview}
          from={`${path}?${new URLSearchParams(query).toString()}`}
          width={34}
        />
      )}
    </>
  );
}
