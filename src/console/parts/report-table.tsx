/** A titled table of figures. On a phone each row becomes a block, whose cells repeat the titles of their columns. */
import type { ComponentChildren } from 'preact';
import '../style/report.css';

export interface ReportColumn<Row> {
  readonly head: string;
  /** Null if the row has nothing to show. */
  readonly cell: (row: Row) => ComponentChildren;
  readonly isText?: true;
  /** It is left out while no row has anything to show in it. */
  readonly isOptional?: true;
}

interface Props<Row> {
  readonly title: string;
  readonly note?: ComponentChildren;
  readonly control?: ComponentChildren;
  /** The first column names the row. */
  readonly columns: readonly ReportColumn<Row>[];
  readonly rows: readonly Row[];
  readonly keyOf: (row: Row) => string | number;
  readonly empty?: string;
}

export function ReportTable<Row>({ title, note, control, columns: all, rows, keyOf, empty }: Props<Row>) {
  const columns = all.filter(
    ({ isOptional, cell }) => isOptional !== true || rows.some((row) => cell(row) !== null),
  );
  const classOf = ({ isText }: ReportColumn<Row>): string => (isText === true ? 'words' : 'num');
  return (
    <section aria-label={title}>
      <header>
        <h2>{title}</h2>
        <p class="dim">{rows.length === 0 ? empty : note}</p>
        {control}
      </header>
      {rows.length > 0 && (
        <table class="table">
          <thead>
            <tr>
              {columns.map((column) => (
                <th key={column.head} class={classOf(column)}>
                  {column.head}
                </th>
              ))}
            </tr>
          </thead>
          <tbody>
            {rows.map((row) => (
              <tr key={keyOf(row)}>
                {columns.map((column) => (
                  <td key={column.head} class={classOf(column)} data-head={column.head}>
                    {column.cell(row)}
                  </td>
                ))}
              </tr>
            ))}
          </tbody>
        </table>
      )}
    </section>
  );
}

/** A bar that repeats a figure beside it, as a share of the largest. */
export function Proportion({ of, max }: { readonly of: number; readonly max: number }) {
  return <progress class="share" aria-hidden="true" value={of} max={Math.max(1, max)} />;
}
