/** Finds the certificates in a PEM text. Keys and comments beside them are left out. */

export function certificatesIn(text: string): readonly string[] {
  return text.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? [];
}
