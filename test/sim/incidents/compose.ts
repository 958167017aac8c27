/** Parts of the Compose files of these tests. */

export function on(host: string): object {
  return { placement: { constraints: [`node.hostname==${host}`] } };
}

/** A service that serves `shop.test`. */
export function site(image: string, labels: Readonly<Record<string, string>> = {}, more: object = {}): object {
  const domain = { 'tallship.domain': 'shop.test', 'tallship.domain.port': '80', 'tallship.domain.https': 'off' };
  return { image, labels: { ...domain, ...labels }, ...more };
}

/** A stack whose `db` has the volume `shop_data`. */
export function database(db: object = {}, labels: Readonly<Record<string, string>> = {}): object {
  return { services: { db: { image: 'db', volumes: ['data:/data'], ...db } }, volumes: { data: { labels } } };
}
