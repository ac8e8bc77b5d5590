/** Recent notable events, newest first. Each time links to the fleet at that moment. */
import { sumOf } from '../../../lib/sum.ts';
import type { Line, Overview } from '../../api/shapes.ts';
import { colourOf, glyphOf, hrefOfSubject } from '../../parts/event-glyph.ts';
import { Icon } from '../../parts/icon.tsx';
import { clock, clockWithMs, plural } from '../../parts/wording.ts';
import { ledgerNow } from '../../state/live.ts';
import { hrefOf } from '../../state/route.ts';

export type Story = Overview['news'][number];

/** Events shown without details, which are on the agent's or the vote's page. */
const brief: ReadonlySet<string> = new Set(['agent.joined', 'agent.draining', 'proposal.opened']);

interface Props {
  readonly news: readonly Story[];
  /** Tasks that dead agents lost and that are still waiting. */
  readonly losses?: Overview['losses'];
  readonly title?: string;
}

export function News({ news, losses = [], title = 'Recent events' }: Props) {
  return (
    <section class="region">
      <header>
        <h2>{title}</h2>
        <a href={hrefOf({ view: 'events' })}>All events</a>
      </header>
      {news.length === 0 && <p class="dim">No notable events yet</p>}
      <ol class="list">
        {news.map((story) => (
          <StoryText key={`${story.sequence} ${story.text}`} story={story} losses={losses} />
        ))}
      </ol>
    </section>
  );
}

function StoryText({ story, losses }: { readonly story: Story; readonly losses: Overview['losses'] }) {
  const { sequence, at, kind, about, detail, steps } = story;
  const dead = new Set(steps.flatMap(({ kind, about }) => (kind === 'agent.died' ? about?.id : [])));
  const missed = losses.filter(({ agent }) => dead.has(agent));
  return (
    <li class={steps.length > 0 ? 'story' : undefined}>
      <LineIcon line={story} />
      <p>
        <Subject line={story} isStory={steps.length > 0} />
        {detail !== null && !(about !== null && brief.has(kind)) && <small>{detail}</small>}
      </p>
      <time>
        <a href={hrefOf({ view: 'overview', at: sequence })} title="View the fleet at this time">
          {clock(at, ledgerNow.value)}
        </a>
      </time>
      {steps.length > 0 && (
        <ol class="steps">
          {steps.map((step, index) => (
            <li
              key={`${step.sequence} ${step.text}`}
              class={classOf(step, index === steps.length - 1 && missed.length === 0)}
            >
              <p>{step.text}</p>
              <time>{clockWithMs(step.at).slice(0, -2)}</time>
            </li>
          ))}
          {missed.length > 0 && (
            <li class="open">
              <p>{missedText(missed)}</p>
              <time>now</time>
            </li>
          )}
        </ol>
      )}
    </li>
  );
}

/** `1 task still waiting: detonate` */
function missedText(missed: Overview['losses']): string {
  const tasks = sumOf(missed, ({ attempts }) => attempts);
  const types = new Set(missed.map(({ type }) => type ?? 'others'));
  return `${plural(tasks, 'task')} still waiting: ${[...types].join(', ')}`;
}

function Subject({ line, isStory }: { readonly line: Line; readonly isStory: boolean }) {
  const href = hrefOfSubject(line.about);
  const text = isStory ? <b>{line.text}</b> : line.text;
  return href === null ? <>{text}</> : <a href={href}>{text}</a>;
}

/** The last step shows the current status, and is `open` while it needs attention. */
function classOf({ tone, kind }: Line, isLast: boolean): string | undefined {
  if (isLast && tone === 'bad') return 'open';
  return isLast || kind === 'leader.elected' ? 'last' : undefined;
}

export function LineIcon({ line }: { readonly line: Line }) {
  return <Icon of={glyphOf(line)} tone={colourOf(line)} />;
}
