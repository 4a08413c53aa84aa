import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readRevocationLists, serialOf } from './revocation-list.ts';

/** Written by `openssl ca -gencrl`. */
const withTwo = `-----BEGIN X509 CRL-----
MIIBDTCBtAIBATAKBggqhkjOPQQDAjAMMQowCAYDVQQDDAF0Fw0yNjEyMjEwMDEy
MjhaFw0yNzAxMjAwMDEyMjhaMEYwIAIBChcNMjYwMTAxMDAwMDAwWjAMMAoGA1Ud
FQQDCgEBMCICEQDx4tPEtaaXiHdmVUQzIhEAFw0yNjAxMDIwMDAwMDBaoC8wLTAf
BgNVHSMEGDAWgBT/3CXFri/leLhiZx2jSShHuUXThzAKBgNVHRQEAwIBATAKBggq
hkjOPQQDAgNIADBFAiBl+82/Mqul1oq6Nm6HffYp4v0SAXgYCueODUNg8v3yvQIh
AOGtFstZdO8unIitJyEG3uOkTbpV8zEbjz5+2iamIcWU
-----END X509 CRL-----
`;
const empty = `-----BEGIN X509 CRL-----
MIHEMGwCAQEwCgYIKoZIzj0EAwIwDDEKMAgGA1UEAwwBdBcNMjYxMjIxMDAxMjI5
WhcNMjcwMTIwMDAxMjI5WqAvMC0wHwYDVR0jBBgwFoAU/9wlxa4v5Xi4Ymcdo0ko
R7lF04cwCgYDVR0UBAMCAQIwCgYIKoZIzj0EAwIDSAAwRQIhAPXrzsz3MpsDuRnV
cxv7slMTW2DgjAIZXreyF7V5m8UaAiAkMwMRexets8aLVhCys8S5nBFkDwympYEb
1NVri7hOFg==
-----END X509 CRL-----
`;
const der = Buffer.from(withTwo.replace(/-----.*-----/g, ''), 'base64');

test('lists have serial numbers and times, in PEM or DER', () => {
  const list = {
    issuer: '550403=t',
    serials: ['A', 'F1E2D3C4B5A697887766554433221100'],
    thisUpdate: new Date('2026-12-21T00:12:28Z'),
    nextUpdate: new Date('2027-01-20T00:12:28Z'),
  };
  assert.deepEqual(readRevocationLists(der), [list]);
  const [first, second, ...more] = readRevocationLists(Buffer.from(`CRL of a\n${withTwo}${empty}`));
  assert.deepEqual([first, second?.serials, more], [list, [], []]);
});

test('a damaged file is refused, because it may lack revoked certificates', () => {
  for (let length = 1; length < der.length; length++) {
    assert.throws(() => readRevocationLists(der.subarray(0, length)));
  }
  assert.throws(() => readRevocationLists(Buffer.from(withTwo + empty.slice(0, 300))), /truncated/);
  assert.throws(() => readRevocationLists(Buffer.of()), /not in DER or PEM/);
  const certificate = withTwo.replaceAll('X509 CRL', 'CERTIFICATE');
  assert.throws(() => readRevocationLists(Buffer.from(certificate)), /not in DER or PEM/);
});

test('serial numbers are compared without leading zeros', () => {
  assert.equal(serialOf('000a'), serialOf('0A'));
});

test('the name of an issuer does not depend on the type and the case of its text', () => {
  const [utf8, printable] = [Buffer.from('0c0174', 'hex'), Buffer.from('130154', 'hex')];
  const other = Buffer.from(der);
  printable.copy(other, der.indexOf(utf8));
  assert.notDeepEqual(other, der);
  assert.deepEqual(readRevocationLists(other), readRevocationLists(der));
});
