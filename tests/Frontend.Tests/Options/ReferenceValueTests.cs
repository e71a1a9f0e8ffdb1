using System.Globalization;
using MailCluster.Frontend.Commands;
using MailCluster.Frontend.Options;
using MailCluster.Shared.Text;
using Xunit;

namespace MailCluster.Frontend.Tests.Options;

/// <summary>A reader copies values from docs/configuration.md, so each must mean what the program uses.</summary>
public sealed class ReferenceValueTests
{
    [Theory]
    [InlineData("duration", "\"hh:mm:ss\" from 00:00:00 to 30.00:00:00", "a duration from 0s to 30d")]
    [InlineData("duration", "\"hh:mm:ss\" from 00:00:00.2500000 to 01:30:00", "a duration from 250ms to 90m")]
    [InlineData("octets", "bytes from 1000 to 8388608, or null", "a size from 1000B to 8MiB, or null")]
    [InlineData("octets", "bytes from 1024 to 2147483647", "a size from 1KiB to below 2GiB")]
    [InlineData("octets", "bytes from 0 to 9223372036854775807", "a size of at least 0B")]
    [InlineData("number", "a whole number from 1 to 2147483647, or null", "a whole number of at least 1, or null")]
    [InlineData("number", "a whole number from -1000 to 1024", "a whole number from -1000 to 1024")]
    public void A_range_is_printed_with_units(string kind, string allowed, string expected) =>
        Assert.Equal(expected, ReferenceValues.Allowed(new OptionDefinition("Key", kind, allowed, "", "")));

    [Fact]
    public void Each_printed_duration_is_read_as_the_default()
    {
        var keys = ConfigurationLoader.Describe().Where(key => key is { Kind: "duration", Default: ['"', ..] });

        Assert.NotEmpty(keys);
        Assert.All(keys, key =>
        {
            Assert.True(Quantity.TryParseDuration(FirstString(ReferenceValues.Default(key)), out var printed));
            Assert.Equal(TimeSpan.Parse(FirstString(key.Default), CultureInfo.InvariantCulture), printed);
        });
    }

    [Fact]
    public void Each_printed_size_is_read_as_the_default()
    {
        var keys = ConfigurationLoader.Describe().Where(key => key is { Kind: "octets", Default: not "null" });

        Assert.NotEmpty(keys);
        Assert.All(keys, key =>
        {
            Assert.True(Quantity.TryParseSize(FirstString(ReferenceValues.Default(key)), out var printed));
            Assert.Equal(long.Parse(key.Default, CultureInfo.InvariantCulture), printed);
        });
    }

    private static string FirstString(string text) => text.Split('"')[1];
}
