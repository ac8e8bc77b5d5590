/**
 * A task's children and votes as a graph: the task, the steps that started them, and a node for each. A large group is drawn as one
 * square per child, and only those that failed or are the last to run keep a node.
 */
import {
  byStatusOf,
  childGroupsOf,
  notableOf,
  type ChildGroup,
} from '../../../domain/workflows/workflow-outline.ts';
import { endStatuses } from '../../../domain/base/statuses.ts';
import type { Task, Workflow } from '../../api/shapes.ts';
import { Icon, type Glyph } from '../../parts/icon.tsx';
import { count } from '../../parts/wording.ts';
import { hrefOf, route } from '../../state/route.ts';
import { markOf } from './standing.ts';

type Child = Workflow['children'][number];

const NODES_MAX = 6;
const GROUPS_MAX = 30;
/** Above this, the squares are smaller. */
const LARGE_SQUARES_MAX = 150;
const ended: readonly string[] = endStatuses;

/** Keeps the list beside the panel as it is. */
export function taskHref(id: string): string {
  return hrefOf({ view: 'tasks', id, filter: route.value.filter });
}

export function Children({ workflow }: { readonly workflow: Workflow }) {
  const { task_id: id, task_type: type, parent, children, saved } = workflow;
  const all = childGroupsOf(children, saved);
  if (all.length === 0) return null;
  // A task may choose a different key for each of its children.
  const groups = all.length <= GROUPS_MAX ? all : [asOneGroup(children)];
  const hasTasks = children.some(({ kind }) => kind === 'child');
  const hasVotes = children.some(({ kind }) => kind === 'vote');
  return (
    <section class="region" aria-label="Children">
      <header>
        <h2>{hasTasks && hasVotes ? 'Children and votes' : hasVotes ? 'Votes' : 'Children'}</h2>
        {hasTasks && (
          <a href={hrefOf({ view: 'tasks', filter: { parent: id, status: 'all' } })}>List all children</a>
        )}
      </header>
      <div class="family">
        {parent !== null && (
          <a class="node above" href={taskHref(parent)}>
            <Icon of="up" /> <span>Parent</span>
          </a>
        )}
        <b class="node self">
          <span>{type}</span>
        </b>
        <ul>
          {groups.map((group) => (
            <Group key={group.name} group={group} />
          ))}
        </ul>
      </div>
    </section>
  );
}

function asOneGroup(members: readonly Child[]): ChildGroup<Child> {
  return { name: 'all', members, byStatus: byStatusOf(members), unlisted: 0 };
}

function Group({ group }: { readonly group: ChildGroup<Child> }) {
  const { name, members, byStatus, unlisted } = group;
  const isLarge = members.length > NODES_MAX;
  const open = members.filter(({ status }) => !ended.includes(status));
  const named = [
    ...members.filter(({ status }) => status === 'failed'),
    ...(open.length > NODES_MAX ? [] : open),
  ];
  const counts = Object.entries(byStatus).map(([status, number]) => `${count(number)} ${wordOf(status)}`);
  if (unlisted > 0) counts.push(`${count(unlisted)} ended earlier`);
  return (
    <li>
      <span class="step" title={name}>
        <span>{name}</span>
      </span>
      <ul>
        {(isLarge || unlisted > 0) && (
          <li>
            <div class="node many">
              <p>{counts.join(', ')}</p>
              <Squares members={members} />
            </div>
          </li>
        )}
        {(isLarge ? notableOf(named, NODES_MAX) : members).map((child) => (
          <li key={child.id}>
            <Node child={child} label={labelOf(child, name)} />
          </li>
        ))}
      </ul>
    </li>
  );
}

/** The part of its key that the name of its group does not say: `[3]` */
function labelOf({ key }: Child, group: string): string {
  return key === group || key.startsWith(`${group}[`) ? key.slice(group.length) : key;
}

function Node({ child, label }: { readonly child: Child; readonly label: string }) {
  const { glyph, tone } = childMarkOf(child);
  return (
    <a class={`node ${tone === 'bad' ? 'bad' : ''}`} href={childHref(child)}>
      <Icon of={glyph} tone={tone} />{' '}
      <span>
        {child.kind === 'vote' && 'vote on '}
        {child.type} {label}
      </span>{' '}
      <small>{wordOf(child.status)}</small>
    </a>
  );
}

/** For the pointer only. The counts and the list of children give the same to the keyboard and to screen readers. */
function Squares({ members }: { readonly members: readonly Child[] }) {
  return (
    <div class={`brood ${members.length > LARGE_SQUARES_MAX ? 'dense' : ''}`} aria-hidden="true">
      {members.map((child) => (
        <a
          key={child.id}
          data-status={child.status}
          href={childHref(child)}
          tabIndex={-1}
          title={`${child.key}: ${wordOf(child.status)}`}
        />
      ))}
    </div>
  );
}

function childHref({ kind, id }: Child): string {
  return kind === 'vote' ? hrefOf({ view: 'votes', id }) : taskHref(id);
}

function childMarkOf({ kind, status }: Child): { readonly glyph: Glyph; readonly tone: string } {
  if (kind === 'child') return markOf({ status: status as Task['status'] }, false);
  return { glyph: 'ballot', tone: status === 'open' ? 'accent' : 'dim' };
}

function wordOf(status: string): string {
  return status.replace('_', ' ');
}
