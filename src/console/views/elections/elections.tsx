/** The elections view: past terms, periods without a leader, and the current candidates. */
import { useState } from 'preact/hooks';
import { DAY_MS } from '../../../lib/duration.ts';
import type { Agent, Downtime, EventHistory, Leadership, Page, Term } from '../../api/shapes.ts';
import type { Span } from '../../parts/axis.ts';
import { ActButton } from '../../parts/act-button.tsx';
import { Icon } from '../../parts/icon.tsx';
import { Nothing } from '../../parts/nothing.tsx';
import { ask } from '../../parts/question.tsx';
import { clock, count, duration, plural } from '../../parts/wording.ts';
import { useEntries } from '../../state/entries.ts';
import { useFetched } from '../../state/fetched.ts';
import { hrefOf, route } from '../../state/route.ts';
import { forbids } from '../../state/session.ts';
import { overview, shownAt, time } from '../../state/shown.ts';
import { Outages } from './outages.tsx';
import {
  causeOf,
  missingTermText,
  termSpansOf,
  vacanciesOf,
  vacancyText,
  type TermSpan,
} from './term-spans.ts';
import { TermsDrawing } from './terms-drawing.tsx';

/** Entries fetched after a term-start, to show what followed it. */
const FOLLOWING = 20;

export function Elections() {
  const { data, problem } = useFetched<Leadership>('election');
  const history = useFetched<EventHistory>('history/events', { kinds: 'broker.*', limit: 1 }).data;
  const outages = history?.downtime.periods.filter(({ outage_ms: ms }) => ms > 0) ?? [];
  // The ledger's cause of such an election is only what the winner noticed once NATS was back.
  const terms = (data?.terms ?? []).map((each) =>
    outages.some(({ term }) => term === each.term) ? { ...each, cause: 'outage' } : each,
  );
  const { id } = route.value;
  const chosen = terms.find(({ term }) => String(term) === id) ?? terms.at(-1);
  const entries = useEntries(chosen?.sequence ?? null, 2 * FOLLOWING);
  if (data === null || chosen === undefined)
    return (
      <Nothing class="region" isKnown={data !== null} problem={problem}>
        No leader has been elected yet.
      </Nothing>
    );
  const missing = missingTermText(id, terms);
  const to = shownAt.value;
  const vacantSince = data.has_leader ? null : (overview.value?.leader?.since ?? to);
  const termSpans = termSpansOf(terms, to, vacantSince);
  const span = { from: Math.max(to - DAY_MS, Math.min(to - 60_000, terms[0]?.started_at ?? to)), to };
  return (
    <>
      <section class="region">
        <div class="title">
          <Headline of={data} outages={outages} span={span} vacantSince={vacantSince} />
          <Trigger of={data} />
        </div>
        {missing !== null && (
          <p role="status">
            <Icon of="attention" tone="warn" /> {missing}
          </p>
        )}
        <TermsDrawing
          {...{ terms, termSpans, span, chosen, vacantSince }}
          lines={entries.flatMap(({ lines }) => lines)}
        />
      </section>
      <Outages of={outages} now={to} />
      <div class="halves">
        <Candidates />
        <Terms of={terms} termSpans={termSpans} now={to} />
      </div>
    </>
  );
}

interface HeadlineProps {
  readonly of: Leadership;
  readonly outages: Downtime['periods'];
  readonly span: Span;
  readonly vacantSince: number | null;
}

function Headline({ of, outages, span, vacantSince }: HeadlineProps) {
  const { leader_id: leader, term, terms } = of;
  const since = vacantSince ?? terms.at(-1)?.started_at ?? span.to;
  const { elections, text } = vacanciesOf(terms, span);
  const outageMs = outages.reduce((sum, each) => (each.to >= span.from ? sum + each.outage_ms : sum), 0);
  const long = duration(span.to - since);
  const isPast = time.value === 'past';
  const hours =
    span.to - span.from >= DAY_MS ? 'Last 24 hours:' : `Last ${duration(span.to - span.from, true)}:`;
  return (
    <div>
      <h1>
        {of.has_leader && leader !== null
          ? `${leader} ${isPast ? 'led' : time.value === 'stale' ? 'led when last seen' : 'leads'}`
          : 'No leader'}
      </h1>
      <p class="dim">
        Term {term}
        {vacantSince === null ? `, for ${long}` : ` ended ${long} ago`}. {hours}{' '}
        {plural(elections, 'election')}, {text} without a leader.
        {outageMs > 0 && ` NATS was down for ${duration(outageMs)}.`}
      </p>
    </div>
  );
}

function Trigger({ of }: { readonly of: Leadership }) {
  const why = forbids('admin');
  const best = useFetched<Page<Agent>>('agents', { first: 'best', limit: 1 }).data?.items[0];
  const start = (): void => {
    const winner = best?.agent_id ?? 'The agent with the highest score';
    ask({
      title: 'Start an election?',
      points: [
        {
          glyph: 'leader',
          text:
            winner === of.leader_id
              ? `${winner} is likely to be re-elected:`
              : `${winner} is likely to be elected:`,
          more: 'it has the highest score',
        },
        {
          glyph: 'none',
          text: 'The fleet briefly has no leader',
          more: of.last_duration_ms === null ? '' : `the last election took ${duration(of.last_duration_ms)}`,
        },
        { glyph: 'running', text: 'Running tasks continue;', more: 'new tasks wait for the new leader' },
      ],
      yes: 'Start an election',
      no: 'Go back',
      isGrave: false,
      command: 'conclave elect',
      act: (change) => change('POST', 'election/trigger'),
    });
  };
  return (
    <ActButton why={why} onPress={start}>
      Start an election
    </ActButton>
  );
}

const CANDIDATES = 8;

function Candidates() {
  const page = useFetched<Page<Agent>>('agents', { first: 'best', limit: CANDIDATES }).data;
  const candidates = (page?.items ?? []).filter(
    ({ electable, state }) => electable && (state === 'alive' || state === 'suspect'),
  );
  const highest = Math.max(1, ...candidates.map(({ score }) => score));
  const next = overview.value?.leader?.next ?? null;
  return (
    <section class="region">
      <header>
        <h2>Candidates</h2>
        <span>score = priority + health − load</span>
      </header>
      <table class="table scores">
        <thead>
          <tr>
            <th>Agent</th>
            <th class="num">Priority</th>
            <th class="num">Health</th>
            <th class="num">Load</th>
            <th class="num">Score</th>
            <th>
              <span class="sr">Role</span>
            </th>
          </tr>
        </thead>
        <tbody>
          {candidates.map((agent) => (
            <tr key={agent.agent_id}>
              <td>
                <a href={hrefOf({ view: 'agents', id: agent.agent_id })}>
                  <b>{agent.agent_id}</b>
                </a>
              </td>
              <td class="num">{agent.priority}</td>
              <td class="num">{(agent.health ?? 1).toFixed(2)}</td>
              <td class="num">{agent.load.toFixed(2)}</td>
              <td class="num">
                <b>{agent.score.toFixed(2)}</b>
              </td>
              <td class="wide">
                <i class="score" style={{ '--w': `${Math.max(0, (100 * agent.score) / highest)}%` }} />
                {agent.is_leader
                  ? 'leader'
                  : agent.agent_id === next
                    ? 'next'
                    : agent.state === 'suspect' && 'suspect'}
              </td>
            </tr>
          ))}
        </tbody>
      </table>
      {page !== null && candidates.length === 0 && <p class="dim">No electable agents.</p>}
    </section>
  );
}

const TERMS_SHOWN = 8;

/** The table of terms, newest first. The term in the route is the one shown in detail above. */
interface TermsProps {
  readonly of: readonly Term[];
  readonly termSpans: readonly TermSpan[];
  readonly now: number;
}

function Terms({ of, termSpans, now }: TermsProps) {
  const { id } = route.value;
  const [isWhole, setWhole] = useState(false);
  const shown = of.toReversed().slice(0, isWhole ? of.length : TERMS_SHOWN);
  return (
    <section class="region">
      <header>
        <h2>Terms</h2>
        {of.length > TERMS_SHOWN && (
          <button class="button plain" onClick={() => setWhole(!isWhole)}>
            {isWhole ? 'Show fewer' : `Show all ${count(of.length)}`}
          </button>
        )}
      </header>
      <div class="scroll">
        <table class="table terms">
          <thead>
            <tr>
              <th class="num">Term</th>
              <th>Leader</th>
              <th>Started</th>
              <th>Duration</th>
              <th>Election cause</th>
              <th class="num">Without a leader</th>
            </tr>
          </thead>
          <tbody>
            {shown.map((each) => {
              const { term, leader, started_at: at } = each;
              const { from = at, to = at } = termSpans.find((termSpan) => termSpan.term === term) ?? {};
              return (
                <tr key={term} aria-current={String(term) === id ? 'true' : undefined}>
                  <td class="num">
                    <a href={hrefOf({ view: 'elections', id: String(term) })} title="Show this election">
                      {term}
                    </a>
                  </td>
                  <td>
                    <b>{leader}</b>
                  </td>
                  <td>{clock(at, now)}</td>
                  <td>{duration(to - from)}</td>
                  <td class="wide">{causeOf(each)}</td>
                  <td class="num">{vacancyText(each)}</td>
                </tr>
              );
            })}
          </tbody>
        </table>
      </div>
    </section>
  );
}
