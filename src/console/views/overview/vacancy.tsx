/** Shown while there is no leader: the election's progress, and what to do if it stalls. */
import type { Overview } from '../../api/shapes.ts';
import { Command } from '../../parts/command.tsx';
import { clockWithMs } from '../../parts/wording.ts';

export function Vacancy({ fleet: { election, status } }: { readonly fleet: Overview }) {
  return (
    <>
      {election !== null && (
        <section class="region">
          <header>
            <h2>The election</h2>
            <span>term {status.term + 1}</span>
          </header>
          <ol class="steps plain">
            {election.steps.map(({ at, text, detail }, index) => (
              <li key={text} class={index === election.steps.length - 1 ? 'last' : undefined}>
                <time>{clockWithMs(at)}</time>
                <p>
                  {text}
                  {detail !== null && <small>{detail}</small>}
                </p>
              </li>
            ))}
          </ol>
        </section>
      )}
      <section class="region">
        <header>
          <h2>If it lasts</h2>
        </header>
        <p>
          {status.agents.alive === 0 && 'No agent answers. The first one that starts leads. '}
          Ask the server and the ledger what is wrong:
        </p>
        <Command line="conclave doctor" />
      </section>
    </>
  );
}
