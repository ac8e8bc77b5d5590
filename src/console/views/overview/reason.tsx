/** A row of "Needs attention" for one reason of the fleet's health. */
import type { ComponentChildren } from 'preact';
import type { Overview } from '../../api/shapes.ts';
import { Icon, type Glyph } from '../../parts/icon.tsx';
import { Sentence } from '../../parts/sentence.tsx';
import { capitalised, clock, duration } from '../../parts/wording.ts';
import { ledgerNow } from '../../state/live.ts';
import { hrefOf, route, type Route } from '../../state/route.ts';
import { time } from '../../state/shown.ts';

type Reason = Overview['reasons'][number];

const glyphs: Readonly<Record<Reason['glyph'], Glyph>> = {
  dead: 'dead',
  suspect: 'suspect',
  none: 'none',
  attention: 'attention',
  runs: 'running',
  waits: 'pending',
};

export function Why({ reason, fleet }: { readonly reason: Reason; readonly fleet: Overview }) {
  const { code, tone, glyph, view, id, text: reasonText } = reason;
  // An agent's id must not be capitalised.
  const beginsWithId = glyph === 'dead' || glyph === 'suspect' || code === 'outdated_agents';
  const text = <Sentence text={beginsWithId ? reasonText : capitalised(reasonText)} />;
  return (
    <li>
      <Icon of={glyphs[glyph]} tone={tone === 'plain' ? '' : tone} />
      <p>
        {view === null ? (
          text
        ) : (
          <LinkTo view={view} id={id} filter={id === null ? filterOf(reason) : {}}>
            {text}
          </LinkTo>
        )}
        {reason.detail !== null && <span>{reason.detail}</span>}
        {reason.remedy !== undefined && (
          <span>
            <Sentence text={`To fix: ${reason.remedy}`} />
          </span>
        )}
      </p>
      <span>{sinceText(reason, fleet)}</span>
    </li>
  );
}

/** On the page that a line is about, it is no link. */
export function LinkTo({ children, ...to }: Omit<Route, 'at'> & { readonly children: ComponentChildren }) {
  const isHere = to.view === route.value.view && to.id === route.value.id;
  return isHere ? <>{children}</> : <a href={hrefOf(to)}>{children}</a>;
}

function filterOf({ view, glyph, filter }: Reason): Readonly<Record<string, string>> {
  if (filter?.type !== undefined) return view === 'failures' ? { type: filter.type } : filter;
  if (view === 'tasks') return { status: 'pending' };
  return view === 'agents' && (glyph === 'dead' || glyph === 'suspect') ? { state: glyph } : {};
}

/** Says how long the heartbeats of a suspect agent have been missing, and when a dead agent died. */
function sinceText({ since, glyph }: Reason, { at }: Overview): string | null {
  if (since === null) return null;
  if (time.value === 'stale' && glyph === 'suspect') return `at ${clock(at, ledgerNow.value)}`;
  if (glyph === 'suspect') return `no heartbeat for ${duration(ledgerNow.value - since)}`;
  return time.value === 'past' && since === at
    ? 'detected in this entry'
    : `since ${clock(since, ledgerNow.value)}`;
}
