/** The page of the exported types that have no section elsewhere. */
import { fieldList, paragraphs } from './blocks.ts';
import { basesOf, docOf, entryPoints, exportedTypes, membersOf } from './declarations.ts';
import { inline, targetOf } from './links.ts';
import { aliasCode, plainText, typeCode } from './type-text.ts';

/** The types that a program fills in or calls, and whose fields are therefore listed. */
const withFields =
  /^(?!(Repeating)?Reminder).*Options$|^(Approval|AskResult|Fake\w+|HttpServer|JudgedProposal|MintedToken|Pace|PrivateServer|Submitter|SimulatedUserStream|TokenEntry|ToolStep)$/;
/** The other types of `conclave/testing` are the insides of a simulation. */
const ofTests = /^(Fake\w+|Pace|SimulatedUserStream|TroubleOptions)$/;

export function otherTypesPage(): string {
  const others = exportedTypes
    .filter(({ node }, index) => exportedTypes.findIndex((each) => each.node === node) === index)
    .filter(({ entryPoint, name }) => entryPoint !== 'conclave/testing' || ofTests.test(name))
    .filter(({ node }) => targetOf(node) === undefined)
    .toSorted((a, b) => (a.name < b.name ? -1 : 1));
  return paragraphs(
    '# SDK: Other types',
    'The exported types that have no section in the [SDK reference](../sdk.md). Your editor shows their definitions.',
    ...entryPoints.flatMap((entryPoint) => {
      const types = others.filter((each) => each.entryPoint === entryPoint);
      const items = types.map((type) => ({ name: `\`${type.name}\``, text: descriptionOf(type) }));
      const bare = items.filter(({ text }) => text === '').map(({ name }) => name);
      return [
        `## ${entryPoint}`,
        items
          .flatMap(({ name, text }) =>
            text === '' ? [] : `- **${name}**${/^\s*\n/.test(text) ? '' : ':'} ${text}`,
          )
          .join('\n'),
        bare.length === 0 ? '' : `Also ${bare.join(', ')}.`,
      ];
    }),
  );
}

function descriptionOf({ name, node }: (typeof exportedTypes)[number]): string {
  const alias = aliasCode(node);
  const members = withFields.test(name) ? [...membersOf([node])] : [];
  // Of a type that only combines others, the name says as much as its comment.
  if (members.length === 0 && (alias === undefined || /^(Omit|Pick|Exclude)<| & /.test(plainText(alias))))
    return '';
  // The guide to deployments has a table of these.
  if (name === 'ReplayVerdict')
    return `${inline(alias ?? [])}. See [the verdicts](../../guides/versions.md#check-before-you-deploy).`;
  // An editor shows the rest of a comment.
  const doc = withFields.test(name) ? docOf(node) : docOf(node).replace(/(?<=\.)\s+[A-Z].*/s, '');
  const summary = `${alias === undefined ? '' : `${inline(alias)}. `}${doc.replaceAll('\n', '\n  ')}`;
  if (!withFields.test(name)) return summary.trim();
  const bases = basesOf(node).map((base) => inline(typeCode(base)));
  const fields = fieldList(members).replaceAll(/^-/gm, '  -');
  return `${summary} ${bases.length === 0 ? '' : `Extends ${bases.join(', ')}.`}\n${fields}`.trimEnd();
}
