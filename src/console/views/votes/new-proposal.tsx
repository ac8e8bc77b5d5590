/** The form that opens a vote. */
import { isOneOf, weightings } from '../../../domain/base/statuses.ts';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import type { Proposal } from '../../api/shapes.ts';
import { ActButton } from '../../parts/act-button.tsx';
import { useCreating } from '../../parts/creating.ts';
import { Field } from '../../parts/field.tsx';
import { hrefOf } from '../../state/route.ts';
import { whyNot } from '../../state/session.ts';
import { emptyDraft, hasAgents, hasApprovers, requestOf, type ProposalDraft } from './draft.ts';

const weightingLabels = { equal: 'the same', health: 'by health', priority: 'by priority' };

/** `known`: existing proposals, whose types are suggested. */
export function NewProposal({ known }: { readonly known: readonly Proposal[] }) {
  const [draft, setDraft] = useState(emptyDraft);
  const request = () => requestOf(draft);
  const { isBusy, problems, refusal, onSubmit, onInput } = useCreating(
    'consensus/propose',
    'proposal_id',
    request,
  );
  const bind = (name: Exclude<keyof ProposalDraft, 'weighting' | 'asksAgents'>, field: string = name) => ({
    value: draft[name],
    problem: problems[field],
    onChange: (value: string) => setDraft((latest) => ({ ...latest, [name]: value })),
  });
  const form = useRef<HTMLFormElement>(null);
  useLayoutEffect(() => form.current?.querySelector('input')?.focus(), []);
  const types = [...new Set(known.map(({ proposal_type: type }) => type))];
  return (
    <article>
      <form ref={form} class="region form" onSubmit={onSubmit} onInput={onInput}>
        <h1 class="long">New proposal</h1>
        <Field
          name="Type"
          isRequired
          hint="agents choose their vote by this type"
          usual={types}
          {...bind('type', 'proposal_type')}
        />
        <Field name="Description" hint="shown to people who vote" {...bind('description')} />
        <Field name="Data" hint="any JSON, passed to the voters" lines={6} {...bind('data')} />
        <Field name="Open for" hint="a duration: 30s, 5m, 2h" {...bind('timeout', 'timeout_seconds')} />
        <Field
          name="Required approvers"
          hint="people who cannot be outvoted, separated by commas"
          {...bind('people')}
        />
        {hasApprovers(draft) && (
          <label class="entry long">
            <span>
              <input
                class="tick"
                type="checkbox"
                checked={draft.asksAgents}
                onChange={({ currentTarget }) => setDraft({ ...draft, asksAgents: currentTarget.checked })}
              />{' '}
              The agents have to approve it too
            </span>
          </label>
        )}
        {hasAgents(draft) && (
          <Field name="Quorum" hint="share of the weight that must vote: 0.5 or 50%" {...bind('quorum')} />
        )}
        {hasAgents(draft) && (
          <div class="entry">
            <label for="weighting">Weighting</label>
            <select
              id="weighting"
              class="button choice"
              value={draft.weighting}
              onChange={({ currentTarget: { value } }) =>
                setDraft({ ...draft, weighting: isOneOf(weightings, value) ? value : 'equal' })
              }
            >
              {weightings.map((each) => (
                <option key={each} value={each}>
                  {weightingLabels[each]}
                </option>
              ))}
            </select>
          </div>
        )}
        {refusal !== null && (
          <p class="bad long" role="alert">
            {refusal}
          </p>
        )}
        <div class="pair long">
          <ActButton tone="main" why={whyNot.value} isBusy={isBusy}>
            Open the vote
          </ActButton>
          <a class="button plain" href={hrefOf({ view: 'votes' })}>
            Cancel
          </a>
        </div>
      </form>
    </article>
  );
}
