// Material passes each query through __search.transform before it searches.
{
  // Lunr ignores these too, but Material would highlight every word that begins with one of them.
  const stopWords = new Set(
    "a an and are be by can do does for from how i in is it my of on or s the this to was what why with".split(" "),
  );

  window.__search = {
    transform(query) {
      // Lunr would read punctuation as operators, and find nothing for a pasted error or for "--dry-run".
      const words = query.toLowerCase().match(/\d+(?:\.\d+)+|[\p{L}\p{N}]+/gu) ?? [];
      const terms = words.filter((word) => !stopWords.has(word));

      // Material makes the last term a prefix, which has no stem. A single word is searched for in both ways.
      if (terms.length < 2) {
        return [...terms, ...terms].join(" ");
      }

      // In a question, a prefix would outweigh the other words. This last term excludes nothing, and takes that role.
      return `${terms.join(" ")} -qqq`;
    },
  };
}
