/** The banners shown while the page displays the past, could not be refreshed, or could not log out. */
import type { ComponentChildren } from 'preact';
import { offsetText } from '../../lib/parse/local-time.ts';
import { Icon } from '../parts/icon.tsx';
import { clock, count, duration, zone } from '../parts/wording.ts';
import { ledgerNow, live, now, outage, reconnect, isSocketBlocked, serverFault } from '../state/live.ts';
import { failedReads } from '../state/failed-reads.ts';
import { isLogOutInDoubt } from '../state/session.ts';
import { refreshedAt, time } from '../state/shown.ts';
import { stand, step, travel } from '../state/travel.ts';

export function Notice() {
  return (
    <>
      {isLogOutInDoubt.value && (
        <Warning title="You are still logged in">
          The server did not confirm the logout. Try again before you leave.
        </Warning>
      )}
      {time.value === 'past' && <Past />}
      {outage.value === null ? <NotRefreshed /> : <Stale />}
    </>
  );
}

function Warning({ title, children }: { readonly title: string; readonly children: ComponentChildren }) {
  return (
    <div class="notice stale" role="status">
      <Icon of="attention" tone="warn" />
      <p>
        <strong>{title}.</strong> {children}
      </p>
    </div>
  );
}

function NotRefreshed() {
  const [failed] = failedReads.value.values();
  const fault = serverFault.value;
  const reason = fault?.reason ?? failed?.problem;
  if (reason === undefined) return null;
  const isStale = time.value === 'stale';
  const title =
    fault !== null
      ? 'Not live: the server has lost the fleet'
      : `Part of this page ${isStale ? 'is stale' : 'could not be loaded'}`;
  return (
    <Warning title={title}>
      {isStale && `Showing data from ${clock(refreshedAt.value, ledgerNow.value)}. `}Cause: {reason}.
    </Warning>
  );
}

/** Follows the time rail's handle immediately, before the rest of the page has loaded that state. */
function Past() {
  const { at, sequence } = stand.value;
  const entry = count(sequence ?? 0);
  return (
    <div class="notice past" role="status">
      <Icon of="past" />
      <p>
        {at === null ? (
          <strong>Viewing the past: entry {entry}</strong>
        ) : (
          <>
            <strong>Viewing the past: {clock(at, ledgerNow.value)}</strong> {offsetText(at, zone)}, entry{' '}
            {entry}, {duration(ledgerNow.value - at)} ago. This view is read-only.
          </>
        )}
      </p>
      <button
        class="button"
        aria-label="Previous entry"
        onClick={() => step({ isBack: true, byMoment: false })}
      >
        <Icon of="back" />
      </button>
      <button class="button" aria-label="Next entry" onClick={() => step({ isBack: false, byMoment: false })}>
        <Icon of="on" />
      </button>
      <button class="button main" onClick={() => travel(null)}>
        Back to now <kbd>Esc</kbd>
      </button>
    </div>
  );
}

function Stale() {
  const lost = outage.value;
  if (lost === null) return null;
  const wait = lost.retryAt - now.value;
  const shown = live.value;
  return (
    <div class="notice stale" role="status">
      <Icon of="attention" tone="warn" />
      <p>
        <strong>No connection for {duration(Math.max(1_000, now.value - lost.since), true)}.</strong>{' '}
        {shown !== null &&
          time.value === 'stale' &&
          `Showing data from ${clock(refreshedAt.value, ledgerNow.value)}. `}{' '}
        Reconnecting
        {wait > 1_000 ? ` in ${duration(wait, true)}` : ' now'}.
        {isSocketBlocked.value &&
          ' The server answers, but its WebSocket does not open. A proxy must forward the Upgrade, Connection and Host headers; if it changes Host, start the server with --public-url.'}
      </p>
      <button class="button" onClick={reconnect}>
        Reconnect now
      </button>
    </div>
  );
}
