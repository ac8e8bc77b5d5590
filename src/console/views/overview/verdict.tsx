/** The overview's headline: what needs attention, and the fleet's health with its reasons. */
import type { Overview } from '../../api/shapes.ts';
import { healthText, isAllPaused } from '../../parts/health-text.ts';
import { Icon, type Glyph } from '../../parts/icon.tsx';
import { Sentence } from '../../parts/sentence.tsx';
import { capitalised, clock, count, duration, plural } from '../../parts/wording.ts';
import { ledgerNow } from '../../state/live.ts';
import { hrefOf } from '../../state/route.ts';
import { time } from '../../state/shown.ts';
import { Attention } from './attention.tsx';
import { Leader } from './leader.tsx';

const healths: Readonly<
  Record<Overview['status']['health'], { readonly glyph: Glyph; readonly tone: string }>
> = {
  healthy: { glyph: 'completed', tone: '' },
  degraded: { glyph: 'attention', tone: 'warn' },
  unhealthy: { glyph: 'attention', tone: 'bad' },
};

function markOfFleet(status: Overview['status']): { readonly glyph: Glyph; readonly tone: string } {
  if (!status.has_leader) return { glyph: 'none', tone: 'bad' };
  return isAllPaused(status) && status.health !== 'unhealthy'
    ? { glyph: 'pause', tone: 'warn' }
    : healths[status.health];
}

export function Verdict({ fleet }: { readonly fleet: Overview }) {
  const { status, reasons, is_past: isPast } = fleet;
  const { glyph, tone } = markOfFleet(status);
  const word = status.has_leader ? healthText(status) : 'no leader';
  const isWell = status.health === 'healthy' && status.has_leader;
  return (
    <section class="verdict">
      {isWell && <Attention fleet={fleet} />}
      <div>
        <h1 class={isPast ? '' : tone}>
          <Icon of={glyph} />
          {isPast && status.has_leader ? `Was ${word}` : capitalised(word)}
        </h1>
        <ul class="reasons">
          {reasons.length === 0 ? (
            <WellReasons fleet={fleet} />
          ) : (
            reasons.map((reason, index) => <Why key={index} reason={reason} fleet={fleet} />)
          )}
        </ul>
      </div>
      {!status.has_leader && <Leader fleet={fleet} />}
      {!isWell && <Attention fleet={fleet} />}
    </section>
  );
}

type Reason = Overview['reasons'][number];

const glyphs: Readonly<Record<Reason['glyph'], Glyph>> = {
  dead: 'dead',
  suspect: 'suspect',
  none: 'none',
  attention: 'attention',
  runs: 'running',
  waits: 'pending',
};

function Why({ reason, fleet }: { readonly reason: Reason; readonly fleet: Overview }) {
  const { tone, glyph, view, id, text: reasonText } = reason;
  // An agent's id must not be capitalised.
  const beginsWithId =
    glyph === 'dead' || glyph === 'suspect' || (id !== null && reasonText.startsWith(`${id} `));
  const text = <Sentence text={beginsWithId ? reasonText : capitalised(reasonText)} />;
  const more = [sinceText(reason, fleet), reason.detail].filter((part) => part !== null).join('; ');
  return (
    <li>
      <Icon of={glyphs[glyph]} tone={tone === 'plain' ? '' : tone} />
      <p>
        {view === null ? (
          text
        ) : (
          <a href={hrefOf({ view, id, filter: id === null ? filterOf(reason) : {} })}>{text}</a>
        )}
        {more !== '' && (
          <>
            {' '}
            <span>{more}</span>
          </>
        )}
        {reason.remedy !== undefined && (
          <span class="remedy">
            <Sentence text={`To fix: ${reason.remedy}`} />
          </span>
        )}
      </p>
    </li>
  );
}

function filterOf({ view, glyph, filter }: Reason): Readonly<Record<string, string>> {
  if (filter !== undefined) return view === 'failures' ? { type: filter.type } : filter;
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

/** For a healthy fleet, shows agent and task counts in place of reasons. */
function WellReasons({ fleet }: { readonly fleet: Overview }) {
  const { alive, draining } = fleet.status.agents;
  const { pending, awaiting_approval: held, running, assigned, suspended } = fleet.status.tasks.by_status;
  const active = running + assigned;
  return (
    <>
      <li>
        <Icon of="alive" />
        <p>
          <a href={hrefOf({ view: 'agents' })}>{plural(alive, 'agent')} alive</a>
          {draining > 0 && `, ${count(draining)} draining`}
        </p>
      </li>
      <li>
        <Icon of={active > 0 ? 'running' : 'pending'} />
        <p>
          <a href={hrefOf({ view: 'tasks' })}>{plural(active, 'task')} running</a>
          {`, ${count(pending)} pending`}
          {held > 0 && `, ${count(held)} awaiting approval`}
          {suspended > 0 && (
            <>
              {', '}
              <a href={hrefOf({ view: 'tasks', filter: { status: 'suspended' } })}>
                {count(suspended)} suspended
              </a>
            </>
          )}
        </p>
      </li>
    </>
  );
}
