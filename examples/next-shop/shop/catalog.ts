/** What the shop sells. Pages import this too. */
export const catalog = {
  tea: { title: 'Green tea', cents: 650, limit: 20 },
  honey: { title: 'Heather honey', cents: 890, limit: 20 },
  teapot: { title: 'Cast-iron teapot', cents: 4200, limit: 1 },
};

export type Product = keyof typeof catalog;
export const products = Object.keys(catalog) as Product[];

export const totalOf = (items: readonly Product[]): number =>
  items.reduce((sum, item) => sum + catalog[item].cents, 0);

export const price = (cents: number): string => `€${(cents / 100).toFixed(2)}`;
