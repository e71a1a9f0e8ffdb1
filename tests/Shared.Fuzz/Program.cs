using System.Diagnostics;
using System.Globalization;
using MailCluster.Shared.Fuzz;
using MailCluster.Testing;

// Usage: [--seconds N] [--seed N] [target …]. Seconds are per target (default 3). A failure is printed with its seed
// and gives exit code 1.
var seconds = 3.0;
var seed = 1;
var names = new List<string>();
for (var i = 0; i < args.Length; i++)
{
    switch (args[i])
    {
        case "--seconds":
            seconds = double.Parse(args[++i], CultureInfo.InvariantCulture);
            break;
        case "--seed":
            seed = int.Parse(args[++i], CultureInfo.InvariantCulture);
            break;
        default:
            names.Add(args[i]);
            break;
    }
}

var findings = 0;
foreach (var target in FuzzTarget.All.Where(x => names.Count == 0 || names.Contains(x.Name)))
{
    var mutator = new Mutator(seed, target.Corpus(), FuzzTarget.Words());
    var inputs = 0;
    var start = Stopwatch.GetTimestamp();
    byte[] input = [];
    try
    {
        await Task.Run(() =>
        {
            for (; Stopwatch.GetElapsedTime(start).TotalSeconds < seconds; inputs++)
            {
                input = mutator.Next();
                target.Run(input);
            }
        }).WaitAsync(TimeSpan.FromSeconds(seconds + 60)); // An input on which the target hangs is a finding too.
        Console.WriteLine($"{target.Name}: {inputs} inputs, seed {seed}, no finding");
    }
    catch (Exception finding)
    {
        findings++;
        Console.WriteLine($"{target.Name}: finding at input {inputs}, seed {seed}: {OctetText.Show(input)}");
        Console.WriteLine(finding);
    }
}

return findings == 0 ? 0 : 1;
