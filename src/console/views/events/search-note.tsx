/** Says which times a search of the events covers, and in which zone. */
import { zoneText } from '../../../lib/parse/local-time.ts';
import { rangeAround } from '../../../wire/views/landmarks.ts';
import { clock, count, duration, zone } from '../../parts/wording.ts';
import { ledgerNow } from '../../state/live.ts';
import type { Searched } from './searched.ts';

export function SearchNote({ of: { time, data, isActive } }: { readonly of: Searched }) {
  if (time?.ok === false)
    return (
      <p class="sampled" role="status">
        The time {time.message}.
      </p>
    );
  if (!isActive) return null;
  const now = ledgerNow.peek();
  const range = time === null ? null : rangeAround(time.value);
  const completeSince = data?.complete_since ?? 0;
  const downMs = data?.downtime.total_ms ?? 0;
  return (
    <p class="sampled" role="status">
      {range === null ? (
        'Times are in '
      ) : (
        <b>{`${clock(range.since, now)} to ${clock(range.until, now)}, `}</b>
      )}
      {zoneText(range?.since ?? now, zone)}.{' '}
      <span>
        {range !== null && downMs > 0 && `The fleet was down for ${duration(downMs)}. `}
        {range !== null && 'Routine task events are left out. '}
        {data !== null &&
          data.total > data.items.length &&
          `Showing the latest ${count(data.items.length)} of ${count(data.total)}; enter a time for earlier ones. `}
        {completeSince > (range?.since ?? 0) &&
          `Before ${clock(completeSince, now)}, only elections, deaths, pauses and outages are known.`}
      </span>
    </p>
  );
}
