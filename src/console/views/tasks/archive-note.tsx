/** Says what the list of the archive shows, and lets the user go on with a search that has paused. */
import { at, hrefOf, route } from '../../state/route.ts';

export function ArchiveNote({ onGoOn }: { readonly onGoOn: (() => void) | null }) {
  if (at.value !== null)
    return (
      <p class="remark">
        A view of the past only counts the archived runs.{' '}
        <a class="accent" href={hrefOf({ ...route.value, at: null })}>
          List the archive as it is now
        </a>
      </p>
    );
  const { search: name } = route.value.filter;
  const byName = name !== undefined && (
    <a class="accent" href={hrefOf({ view: 'tasks', filter: { status: 'all', name } })}>
      Look it up as a whole name, which is faster
    </a>
  );
  if (onGoOn === null)
    return (
      <p class="remark dim">
        Ended runs that have left memory. This list does not refresh by itself. {byName}
      </p>
    );
  return (
    <p class="remark">
      Only a part of the archive has been searched.{' '}
      <button class="button" onClick={onGoOn}>
        Search further
      </button>{' '}
      {byName}
    </p>
  );
}
